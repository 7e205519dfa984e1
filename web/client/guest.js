import { getGlobal } from './globals.js';

const KEY = 'limpet:guest';
const TOKEN = /^([0-9a-f]{32})(\.[!-~]{1,200})?$/; // a secret, which determines the guest's ID, and a signature

/** @typedef {Pick<Storage, 'getItem' | 'setItem'>} GuestStorage */

/** @param {string} token */
const secretOf = (token) => TOKEN.exec(token)?.[1];

/** Keeps a guest token in a storage, or in memory if the storage is missing, blocked or full. */
export class Guest {
  #token = '';
  #settled = false; // memberships depend on the identity, so it no longer follows the storage
  #followed = false;
  /** @type {GuestStorage | undefined} */
  #storage;

  /** @param {true | GuestStorage} storage */
  constructor(storage) {
    // Outside a page, a localStorage would make all clients of a process one player.
    this.#storage = storage === true ? getGlobal('document') && getGlobal('localStorage') : storage;
  }

  /**
   * Returns the token to present. A signed-in player who has never been a guest gets ''.
   * @param {boolean} signedIn @returns {string}
   */
  token(signedIn) {
    if (!this.#settled) this.#token = this.#load() || this.#token;
    if (this.#token || signedIn) return this.#token;
    // Storing the secret before connecting lets other tabs find it. Without secure random numbers, the gateway generates one.
    const bytes = getGlobal('crypto')?.getRandomValues?.(new Uint8Array(16));
    if (!bytes) return 'new';
    this.#token = Array.from(bytes, (/** @type {number} */ b) => b.toString(16).padStart(2, '0')).join('');
    this.#save();
    return this.#token;
  }

  /**
   * Keeps the token from a welcome frame. Returns false if another tab has stored a different guest in the meantime:
   * the client must then reconnect, as that guest.
   * @param {string} signed
   */
  welcomed(signed) {
    if (!secretOf(signed)) return true;
    const stored = secretOf(this.#load());
    const same = stored === secretOf(signed);
    if (stored && !same && !this.#settled && !this.#followed) {
      this.#followed = true;
      return false;
    }
    this.#token = signed;
    if (same || (!stored && !this.#settled)) this.#save(); // a player who clears the storage wants to start over
    this.#settled = true;
    return true;
  }

  #load() {
    try {
      const token = this.#storage?.getItem(KEY);
      return typeof token === 'string' && secretOf(token) ? token : '';
    } catch {
      return '';
    }
  }

  #save() {
    try { this.#storage?.setItem(KEY, this.#token); } catch { /* the guest lasts as long as this client */ }
  }
}
