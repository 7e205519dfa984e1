import { socketURL } from './addresses.js';
import { LimpetError } from './codes.js';
import { getGlobal } from './globals.js';
import { parseJSON } from './json.js';

/** @param {string | URL} url @param {string} [base] @returns {URL} */
const parse = (url, base) => new (getGlobal('URL'))(url, base);

/** @param {string} url */
const httpURL = (url) => parse(socketURL(url).replace(/^ws/, 'http'));

/** @typedef {{url?: string, urls: string[], _calls: import('./calls.js').Calls}} Gateways */

/** @param {Gateways} client @param {string} url @param {RequestInit} init @param {boolean} isRepeatable @returns {Promise<Response>} */
const send = (client, url, init, isRepeatable) => (isRepeatable ? client._calls.fetch(url, init) : getGlobal('fetch')(url, init));

/** The results of baseOf, by client and gateway. @type {WeakMap<Gateways, Map<string, string>>} */
const bases = new WeakMap();

/**
 * Returns the URL, with a final slash, at which a gateway's routes begin. A gateway accepts WebSockets on any path, so
 * only the gateway can tell how much of its URL is a proxy's prefix. It is asked once, without credentials.
 * @param {Gateways} client @param {?AbortSignal} [signal] @param {string} [gateway] @returns {Promise<string>}
 */
export async function baseOf(client, signal, gateway = client.url ?? client.urls[0]) {
  const { origin, pathname } = httpURL(gateway), segments = pathname.split('/').filter(Boolean);
  if (segments.length === 0 || pathname === '/ws') return `${origin}/`; // by convention, /ws names only the WebSocket
  const known = bases.get(client) ?? new Map();
  if (known.has(gateway)) return known.get(gateway);
  const response = await client._calls.fetch(`${origin}/${segments.join('/')}/?limpet-origin=`, { cache: 'no-store', signal });
  const answer = await response.json().catch(() => null);
  if (response.status >= 429) throw new LimpetError(203, `${gateway} responds with status ${response.status}`);
  if (!Number.isInteger(answer?.depth)) return `${origin}/`; // a proxy that passes only the WebSocket here
  const base = [origin, ...segments.slice(0, Math.max(0, segments.length - answer.depth)), ''].join('/');
  bases.set(client, known.set(gateway, base));
  return base;
}

/**
 * Returns the URL of a route, and its gateway's base. It throws for a URL that is not below the base of any gateway.
 * @param {Gateways} client @param {string} path @param {?AbortSignal} [signal]
 */
async function locate(client, path, signal) {
  const current = client.url ?? client.urls[0], { origin } = parse(path, httpURL(current).href);
  for (const gateway of new Set([current, ...client.urls])) {
    if (httpURL(gateway).origin !== origin) continue;
    const base = await baseOf(client, signal, gateway);
    const lacksPrefix = /^\/(?!\/)/.test(path) && !(origin + path).startsWith(base);
    const url = parse(lacksPrefix ? `.${path}` : path, base).href;
    if (url.startsWith(base)) return { url, base };
  }
  throw new TypeError(`fetch: ${path} is not on a gateway of this client`);
}

/**
 * Sends an HTTP request with the player's credentials to a gateway. It rejects other servers, which must not see them.
 * @param {Gateways & {options: {token?: any}}} client
 * @param {?Pick<import('./guest.js').Guest, 'token'>} guest
 * @param {string | URL} path
 * @param {RequestInit} [init]
 * @param {boolean} [isRepeatable] whether it is safe to send twice
 */
export async function fetchAs(client, guest, path, init, isRepeatable = /^(GET|HEAD)$/i.test(init?.method ?? 'GET')) {
  const { url, base } = await locate(client, String(path), init?.signal);
  const given = typeof client.options.token === 'function' ? await client.options.token() : client.options.token;
  const token = given instanceof Uint8Array ? String.fromCharCode(...given) : given;
  const headers = new (getGlobal('Headers'))(init?.headers);
  if (token && !headers.has('Authorization')) headers.set('Authorization', `Bearer ${token}`);
  const guestToken = await guest?.token(Boolean(token));
  if (guestToken) headers.set('Limpet-Guest', guestToken);
  const response = await send(client, url, { ...init, ...(guestToken ? stayAt(base, init) : {}), headers }, isRepeatable);
  return Object.assign(response, { json: async () => parseJSON(await response.text()) });
}

/**
 * Returns the options that keep a request from following a redirect to another server. fetch would remove Authorization,
 * but send the guest's secret. Only a page of the same origin can tell such redirects from others, and only without a prefix.
 * @param {string} base @param {RequestInit} [init] @returns {RequestInit}
 */
function stayAt(base, init) {
  if (init?.redirect === 'manual') return {};
  return `${getGlobal('origin')}/` === base ? { mode: 'same-origin' } : { redirect: 'error' };
}

/** The protocol's codes for the statuses of the gateway's own routes. @type {Record<number, number>} */
const CODES = { 400: 101, 401: 108, 403: 108, 404: 101, 405: 101, 410: 109, 429: 206 };

/**
 * Posts to one of the gateway's own routes, and returns its JSON response.
 * @param {Gateways} client @param {string} path @param {RequestInit} init @param {boolean} [isRepeatable]
 */
export async function callGateway(client, path, init, isRepeatable = false) {
  const response = await send(client, await baseOf(client) + path.slice(1), { method: 'POST', redirect: 'error', ...init }, isRepeatable);
  if (!response.ok) throw new LimpetError(CODES[response.status] ?? 203, (await response.text()).trim().slice(0, 200));
  return response.json();
}
