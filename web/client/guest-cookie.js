import { LimpetError } from './codes.js';
import { getGlobal, isFramed } from './globals.js';
import { secretOf } from './guest-store.js';
import { baseOf } from './http.js';

const FIRST_READ_MS = 5_000; // a gateway that is down should not hold up the next one
const REQUEST_MS = 30_000;
const TRY_LATER = [429, 503];
const MAX_SERVER_ERRORS = 3; // of other statuses from 500 on, before the player goes on without the cookie

/** @typedef {import('./http.js').Gateways} Gateways */

/** Reports whether a cookie can back up the storage that the option guest names. @param {unknown} storage */
export const hasCookies = (storage) => /^https?:/.test(getGlobal('origin')) && (storage === true || storage === getGlobal('localStorage'));

/**
 * Keeps a copy of the guest token in a gateway's cookie, which outlasts the storage. No new guest is made while the cookie
 * cannot be read. If a WebSocket shows that the server is there, and HTTP still fails, something may block it for good. The
 * player then gets a provisional guest, who is never written to the cookie, and gives way to one that a later page finds there.
 */
export class GuestCookie {
  #isRead = false;
  #serverIsUp = false;
  #serverErrors = 0;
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
    const stored = await this.#guest.token(true);
    if (!stored || this.#guest.isProvisional) await this.#read(Boolean(stored));
    this.#isRead = true;
  }

  /** @param {boolean} hasGuest */
  async #read(hasGuest) {
    let token;
    try {
      token = await this.#call({});
    } catch (err) {
      if (!hasGuest && (!this.#serverIsUp || err instanceof LimpetError)) throw err;
      this.#warn('cannot keep the guest in a cookie', err);
      this.#guest.isProvisional = true;
      return;
    }
    this.#guest.isProvisional = false;
    if (secretOf(token)) await this.#guest.replace(token);
  }

  /** Notes that a gateway has accepted a connection. */
  reached() { this.#serverIsUp = true; }

  /** Writes the token of a welcome, once per page and guest. @param {string} token */
  write(token) {
    const secret = secretOf(token) ?? '';
    if (secret !== this.#written && !this.#guest.isProvisional) this.#writing = this.#writing.then(() => this.#write(token, secret));
    return this.#writing;
  }

  /** Writes the current guest after all earlier writes, and rejects if that fails. */
  overwrite() {
    const done = this.#writing.then(async () => this.#call({ headers: { 'Limpet-Guest': await this.#guest.token(false) }, keepalive: true }));
    this.#writing = done.catch(() => {});
    return done;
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

  /** Returns the token that the cookie had, or ''. It rejects unless a gateway has responded. @param {RequestInit} init @returns {Promise<any>} */
  async #call(init) {
    const signal = getGlobal('AbortSignal')?.timeout?.(this.#serverIsUp ? REQUEST_MS : FIRST_READ_MS), base = await baseOf(this.#client, signal);
    const url = `${base}auth/cookie?base=${encodeURIComponent(base)}${isFramed() ? '&framed' : ''}`;
    const /** @type {RequestInit} */ request = { method: 'POST', credentials: 'include', redirect: 'error', signal, ...init };
    // Repeating a write could overwrite the cookie of a later sign-in.
    const response = await (init.keepalive ? getGlobal('fetch')(url, request) : this.#client._calls.fetch(url, request));
    const { status } = response, token = response.ok ? (await response.json().catch(() => null))?.guest : undefined;
    if (typeof token === 'string') return token;
    const text = `${base} responds with status ${status}, but not with the cookie`;
    const mayPass = TRY_LATER.includes(status) || (status >= 500 && this.#serverIsUp && this.#serverErrors++ < MAX_SERVER_ERRORS);
    throw mayPass ? new LimpetError(203, text) : new Error(text);
  }
}
