import { getGlobal } from './globals.js';
import { allows } from './origin-check.js';

const FREE_FAILURES = 3; // after which Firefox's delay is about a second
const FIRST_BLIND_MS = 4_000;
const MAX_BLIND_MS = 128_000; // Firefox has forgotten a failure by then

/**
 * Avoids failed WebSockets in Firefox, which increases the delay of the next one to the same address by half with
 * each failure, up to 60 s. HTTP requests are not delayed, so after a few failures one must succeed first.
 *
 * A content security policy or a proxy may block that request and let the WebSocket through. So it is tried while
 * the gateway is known to be up, and not used if it fails then. And at growing intervals a WebSocket is opened without it.
 */
export class Probes {
  /** @type {Map<string, {count: number, at: number}>} by URL: consecutive WebSockets that did not open, and when the last one failed */
  #failures = new Map();
  /** @type {Map<string, boolean>} by URL: whether the request was answered while the gateway was up */
  #usable = new Map();
  #needed = /\bGecko\/\d/.test(getGlobal('navigator')?.userAgent) && getGlobal('fetch') !== undefined;
  #env;

  /** @param {import('./deadline.js').Env} env */
  constructor(env) { this.#env = env; }

  /** Records that a WebSocket did not open. @param {string} url */
  failed(url) { this.#failures.set(url, { count: (this.#failures.get(url)?.count ?? 0) + 1, at: this.#env.now() }); }

  /** Records a successful handshake. @param {string} url */
  async welcomed(url) {
    const known = this.#usable.get(url) && (this.#failures.get(url)?.count ?? 0) < FREE_FAILURES;
    this.#failures.delete(url);
    if (this.#needed && !known) this.#usable.set(url, await this.answered(url));
  }

  /** Reports whether a probe must succeed before the next WebSocket is opened. @param {string} url */
  due(url) {
    const failures = this.#failures.get(url);
    if (!this.#needed || !failures || failures.count < FREE_FAILURES) return false;
    const usable = this.#usable.get(url) ?? ![...this.#usable.values()].includes(false); // a new address is like the others
    return usable && this.#env.now() - failures.at < Math.min(FIRST_BLIND_MS * 2 ** (failures.count - FREE_FAILURES), MAX_BLIND_MS);
  }

  /** Reports whether a gateway responds to an HTTP request. @param {string} url */
  async answered(url) { return await allows(url, getGlobal('origin') ?? '', this.#env) !== undefined; }
}
