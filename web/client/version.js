/**
 * The release of this client.
 * @type {string}
 */
export const VERSION = '0.14.0';
