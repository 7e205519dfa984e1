/**
 * The release of this client.
 * @type {string}
 */
export const VERSION = '0.15.0';
