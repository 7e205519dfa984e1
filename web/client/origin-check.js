// The HTTP request with which a page checks whether a gateway allows its origin.
import { deadline } from './deadline.js';
import { getGlobal } from './globals.js';

/** @typedef {import('./deadline.js').Env} Env */

const TIMEOUT_MS = 5_000; // after which the reason stays unknown

/**
 * Returns whether a gateway accepts pages of an origin, or undefined if no gateway has answered in time.
 * @param {string} url @param {string} origin @param {Env} env @returns {Promise<boolean | undefined>}
 */
export async function allows(url, origin, env) {
  const checkURL = `${url}${url.includes('?') ? '&' : '?'}limpet-origin=${encodeURIComponent(origin)}`;
  const answer = await get(checkURL, {}, env, (r) => r.json());
  return typeof answer?.allowed === 'boolean' ? answer.allowed : undefined;
}

/**
 * @param {string} url @param {string} origin @param {Env} env
 * @returns {Promise<'refused' | 'allowed' | 'unclear' | 'silent'>} unclear if a server responds without a verdict
 */
export async function checkOrigin(url, origin, env) {
  const began = env.now(), allowed = await allows(url, origin, env);
  if (allowed !== undefined) return allowed ? 'allowed' : 'refused';
  return env.now() - began < TIMEOUT_MS && await get(url, { mode: 'no-cors' }, env, () => true) ? 'unclear' : 'silent';
}

/**
 * Returns the result of `read` for the response, or undefined if the request fails or times out.
 * @param {string} url of the WebSocket @param {RequestInit} options @param {Env} env @param {(response: Response) => any} read
 * @returns {Promise<any>}
 */
function get(url, options, env, read) {
  return new Promise((resolve) => {
    const Controller = getGlobal('AbortController'), late = Controller && new Controller();
    const off = deadline(env, TIMEOUT_MS, () => { late?.abort(); resolve(undefined); });
    const request = async () => read(await getGlobal('fetch')(url.replace('ws', 'http'), { cache: 'no-store', credentials: 'omit', signal: late?.signal, ...options }));
    request().catch(() => undefined).then((answer) => { off(); resolve(answer); });
  });
}
