import { LimpetError } from './codes.js';
import { getGlobal, isFramed } from './globals.js';
import { secretOf } from './guest-store.js';
import { baseOf } from './http.js';

const FIRST_READ_MS = 5_000; // a gateway that is down should not hold up the next one
const REQUEST_MS = 30_000;
const TRY_LATER = [429, 503];

/** @typedef {import('./http.js').Gateways} Gateways */

/** Reports whether a cookie can back up the storage that the option guest names. @param {unknown} storage */
export const hasCookies = (storage) => /^https?:/.test(getGlobal('origin')) && (storage === true || storage === getGlobal('localStorage'));

/**
 * Keeps a copy of the guest token in a gateway's cookie, which outlasts the storage. A new guest would overwrite it, so
 * none is made while the cookie cannot be read. That changes once a WebSocket shows that the server is there: if HTTP
 * still fails, something blocks it, such as a content security policy.
 */
export class GuestCookie {
  #isRead = false;
  #serverIsUp = false;
  #written = ''; // a secret
  /** @type {?Promise<void>} */
  #reading = null;
  #writing = Promise.resolve();
  #client;
  #guest;
  #warn;

  /** @param {Gateways} client @param {import('./guest.js').Guest} guest @param {(problem: string, cause?: any) => void} warn */
  constructor(client, guest, warn) {
    this.#client = client;
    this.#guest = guest;
    this.#warn = warn;
  }

  /** Takes the guest from the cookie if the storage has none. It rejects while that is not possible. */
  restore() { return this.#reading ??= this.#restore().finally(() => { this.#reading = null; }); }

  async #restore() {
    if (this.#isRead) return;
    if (!await this.#guest.token(true)) {
      const token = await this.#call({}).catch((err) => {
        if (!this.#serverIsUp || err instanceof LimpetError) throw err;
        this.#warn('cannot keep the guest in a cookie', err);
      });
      if (secretOf(token)) await this.#guest.replace(token);
    }
    this.#isRead = true;
  }

  /** Notes that a gateway has accepted a connection. */
  reached() { this.#serverIsUp = true; }

  /** Writes the token of a welcome, once per page and guest. @param {string} token */
  write(token) {
    const secret = secretOf(token) ?? '';
    if (secret !== this.#written) this.#writing = this.#write(token, secret);
    return this.#writing;
  }

  /** @param {string} token @param {string} secret */
  async #write(token, secret) {
    this.#written = secret;
    try {
      await this.#call({ headers: { 'Limpet-Guest': token }, keepalive: true });
      // A browser drops a cookie silently.
      if (!this.#guest.hasStorage && secretOf(await this.#call({})) === secret) this.#guest.keptElsewhere(token);
    } catch {
      this.#written = ''; // the next welcome tries again
    }
  }

  /** Returns the token that the cookie had, if any. @param {RequestInit} init @returns {Promise<any>} */
  async #call(init) {
    const signal = getGlobal('AbortSignal')?.timeout?.(this.#serverIsUp ? REQUEST_MS : FIRST_READ_MS), base = await baseOf(this.#client, signal);
    const url = `${base}auth/cookie?base=${encodeURIComponent(base)}${isFramed() ? '&framed' : ''}`;
    const /** @type {RequestInit} */ request = { method: 'POST', credentials: 'include', redirect: 'error', signal, ...init };
    // Repeating a write could overwrite the cookie of a later sign-in.
    const response = await (init.keepalive ? getGlobal('fetch')(url, request) : this.#client._calls.fetch(url, request));
    if (TRY_LATER.includes(response.status)) throw new LimpetError(203, `${base} responds with status ${response.status}`);
    if (response.status >= 500) throw new Error(`${base} responds with status ${response.status}`);
    const body = await response.text();
    try { return JSON.parse(body).guest; } catch { return undefined; } // a server without the route
  }
}
