import { socketURL } from './addresses.js';
import { LimpetError } from './codes.js';
import { getGlobal } from './globals.js';

/** @param {string | URL} url @param {string} [base] @returns {URL} */
const parse = (url, base) => new (getGlobal('URL'))(url, base);

/** @param {string} url */
const originOf = (url) => parse(socketURL(url).replace(/^ws/, 'http')).origin;

/**
 * Sends an HTTP request with the player's credentials to a gateway. It rejects other origins, which must not see them.
 * @param {{url?: string, urls: string[], options: {token?: any}}} client
 * @param {?import('./guest.js').Guest} guest
 * @param {string | URL} path
 * @param {RequestInit} [init]
 */
export async function fetchAs(client, guest, path, init) {
  const url = parse(path, originOf(client.url ?? client.urls[0]));
  if (!client.urls.some((gateway) => originOf(gateway) === url.origin)) throw new TypeError(`fetch: ${url.origin} is not a gateway of this client`);
  const given = typeof client.options.token === 'function' ? await client.options.token() : client.options.token;
  const token = given instanceof Uint8Array ? String.fromCharCode(...given) : given;
  const headers = new (getGlobal('Headers'))(init?.headers);
  if (token && !headers.has('Authorization')) headers.set('Authorization', `Bearer ${token}`);
  const guestToken = await guest?.token(Boolean(token));
  if (guestToken) headers.set('Limpet-Guest', guestToken);
  return getGlobal('fetch')(url.href, { ...init, ...(guestToken ? stayAt(url.origin, init) : {}), headers });
}

/**
 * Returns the options that keep a request from following a redirect to another origin. fetch would remove Authorization,
 * but send the guest's secret. Only a page of the same origin can tell such redirects from others.
 * @param {string} origin @param {RequestInit} [init] @returns {RequestInit}
 */
function stayAt(origin, init) {
  if (init?.redirect === 'manual') return {};
  return getGlobal('origin') === origin ? { mode: 'same-origin' } : { redirect: 'error' };
}

/** The protocol's codes for the statuses of the gateway's own routes. @type {Record<number, number>} */
const CODES = { 400: 101, 401: 108, 403: 108, 404: 101, 405: 101, 410: 109, 429: 206 };

/**
 * Posts to one of the gateway's own routes, and returns its JSON response.
 * @param {{url?: string, urls: string[]}} client @param {string} path @param {RequestInit} init
 */
export async function callGateway(client, path, init) {
  const response = await getGlobal('fetch')(originOf(client.url ?? client.urls[0]) + path, { method: 'POST', redirect: 'error', ...init });
  if (!response.ok) throw new LimpetError(CODES[response.status] ?? 203, (await response.text()).trim().slice(0, 200));
  return response.json();
}
