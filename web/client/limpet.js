export { Room } from './room.js';
export { Client } from './client.js';
export { LimpetError, codeName, isRetryable } from './codes.js';
export { SUBPROTOCOL } from './codec.js';
export { VERSION } from './version.js';
import { Client } from './client.js';

/** Connects to a gateway, or to any reachable one of several. In a page, the default is the page's own server. */
export function connect(urls = '/', options) {
  const onlyOptions = options === undefined && String(urls) === '[object Object]'; // not a URL object, or a list
  return onlyOptions ? new Client('/', urls) : new Client(urls, options);
}
