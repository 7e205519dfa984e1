import { deadline } from './deadline.js';
import { FirstVisit } from './first-visit.js';
import { getGlobal } from './globals.js';
import { guestStore, secretOf } from './guest-store.js';
import { isPromise, isShared, warner } from './storage.js';

const STORAGE_MS = 10_000;
const RETRY_MS = 2_000; // between attempts to store a guest who has moved here
const OTHER_TAB_MS = 2_000; // for a tab that is signing in to store its token
const PROVISIONAL = 'limpet:guest-provisional';
const UNREADABLE = "cannot read the guest's storage";
const UNSAVED = 'cannot store the guest, who therefore lasts only as long as this client';

/**
 * Returns the token in a stored value, or '' if there is none.
 * @param {unknown} value @returns {string}
 */
function tokenIn(value) {
  if (value !== null && typeof value === 'object') throw new TypeError('getItem must return a string or null');
  return secretOf(value) ? /** @type {string} */ (value) : '';
}

/**
 * Keeps a guest token in a storage, or in memory if the storage is missing, blocked or full. A storage that cannot be
 * read may hold a guest, so it is not written.
 */
export class Guest {
  #token = '';
  #settled = false; // memberships depend on the identity, so it no longer follows the storage
  #followed = false;
  #moved = false; // the token has replaced the stored one, which is not yet overwritten
  #ended = ''; // the token that a gateway has last refused
  #closed = false;
  #stopRetry = () => {};
  #shared;
  #isProvisional = false;
  #mark; // where other pages learn of that
  #visit;
  hasStorage;
  /** Whether the storage is known to have the guest. */
  stored = false;
  /** @type {Promise<unknown>} the last call of token */
  #busy = Promise.resolve();
  #warn = warner();
  #store;
  #env;

  /** @param {true | import('./guest-store.js').GuestStorage} given @param {string[]} names @param {import('./deadline.js').Env} env */
  constructor(given, names, env) {
    // Outside a page, a localStorage would make all clients of a process one player.
    const inPage = getGlobal('document'), storage = given === true ? inPage && getGlobal('localStorage') : given;
    this.#store = storage ? guestStore(storage, names) : { read: () => null, write: () => {} };
    this.#shared = isShared(storage);
    this.#mark = { storage: this.#shared ? storage : null, key: `${PROVISIONAL}:${names[0]}` };
    this.#visit = new FirstVisit(this.#shared ? storage : null);
    this.hasStorage = Boolean(storage);
    this.#env = env;
  }

  /**
   * Returns the token to present. A signed-in player who has never been a guest gets ''. It rejects if an asynchronous
   * storage fails or hangs, so that the caller tries again.
   * @param {boolean} signedIn @returns {Promise<string>}
   */
  token(signedIn) {
    const token = this.#busy.then(() => this.#find(signedIn));
    this.#busy = token.catch(() => {});
    return token;
  }

  /** @param {boolean} signedIn */
  async #find(signedIn) {
    const stored = this.#settled ? '' : await this.#load();
    if (this.#settled) return this.#token;
    this.#token = stored || this.#token;
    this.stored = Boolean(stored);
    if (stored) this.#visit.found(secretOf(stored) ?? '');
    if (this.#token || signedIn) return this.#token;
    // Storing the secret before connecting lets other tabs find it. Without secure random numbers, the gateway generates one.
    const bytes = getGlobal('crypto')?.getRandomValues?.(new Uint8Array(16));
    if (!bytes) return 'new';
    this.#token = Array.from(bytes, (/** @type {number} */ b) => b.toString(16).padStart(2, '0')).join('');
    this.#visit.begin(this.#token);
    const saving = stored === '' && this.#save();
    if (saving) { // another client may have written meanwhile
      const last = await saving.then(() => this.#load());
      if (last && !this.#settled) this.#token = last;
    }
    return this.#token;
  }

  /** Reports whether the player of the last hello is here to stay, so that a join need not wait for the welcome. @param {string} presented */
  isCertain(presented) {
    if (this.#settled || presented === '') return true;
    if (presented === 'new') return false;
    const stored = this.#load();
    if (isPromise(stored)) stored.then(null, () => {}); // #load has warned
    return typeof stored !== 'string' || !stored || secretOf(stored) === secretOf(presented);
  }

  /**
   * Keeps the token from a welcome frame. Returns false if another tab has stored a different guest in the meantime:
   * the client must then reconnect, as that guest.
   * @param {string} signed @param {string} [presented] the hello's token
   */
  welcomed(signed, presented = '') {
    if (!secretOf(signed)) return true;
    if (secretOf(presented) && secretOf(presented) !== secretOf(signed)) return this.#succeed(presented, signed);
    const first = !this.#settled, stored = this.#load();
    if (first && !this.#followed && typeof stored === 'string' && stored && secretOf(stored) !== secretOf(signed)) {
      this.#followed = true;
      return false;
    }
    this.#token = signed;
    this.#settled = true;
    /** A player who clears the storage wants to start over. @param {string | undefined} held */
    const keep = (held) => { if (this.#token === signed && (secretOf(held) === secretOf(signed) || (held === '' && (first || !this.stored)))) this.#save(); };
    if (isPromise(stored)) stored.then(keep, () => {}); // #load has warned
    else keep(stored);
    return true;
  }

  /**
   * Handles the new guest whom a gateway makes when a sign-in or a sign-out has ended a token. The tab that has caused
   * that takes precedence.
   * @param {string} ended @param {string} signed
   */
  #succeed(ended, signed) {
    if (this.follow(ended) || secretOf(this.#token) !== secretOf(ended)) return false;
    if (this.#shared && this.#ended !== ended) {
      this.#ended = ended;
      this.#busy = new Promise((resolve) => { this.#env.setTimeout(() => resolve(null), OTHER_TAB_MS); });
      return false;
    }
    this.replace(signed);
    return true;
  }

  /** Replaces the guest at the player's request. @param {string} token */
  replace(token) {
    if (!secretOf(token)) throw new TypeError('the response is not a guest token');
    this.#token = token;
    this.#settled = this.#moved = true;
    this.isProvisional = false;
    this.stored = false;
    return this.#saveMoved();
  }

  /** Keeps trying, because the code is spent. @returns {Promise<void>} the first attempt */
  async #saveMoved() {
    await this.#save();
    this.#stopRetry();
    this.#moved = !this.stored;
    if (this.#moved && this.hasStorage && !this.#closed) this.#stopRetry = deadline(this.#env, RETRY_MS, () => this.#saveMoved());
  }

  /**
   * Takes the guest with whom another tab has replaced this one, and reports whether there is one.
   * @param {unknown} replaced the value that the tab has overwritten
   */
  follow(replaced) {
    const held = this.#shared && this.#settled && !this.#moved && secretOf(replaced) === secretOf(this.#token) && this.#load();
    if (typeof held !== 'string' || !held || secretOf(held) === secretOf(this.#token)) return false;
    this.#token = held;
    this.stored = true;
    return true;
  }

  /** Whether the guest was made while the cookie could not be read, which may have another. */
  get isProvisional() {
    const { storage, key } = this.#mark;
    try { return this.#isProvisional || storage?.getItem(key) === 'yes'; } catch { return false; }
  }

  set isProvisional(is) {
    const { storage, key } = this.#mark;
    this.#isProvisional = is;
    try {
      if (is) storage?.setItem(key, 'yes');
      else storage?.removeItem(key);
    } catch { /* such a storage does not keep the guest either */ }
  }

  /** Whether this client has created the guest, who has not played yet. */
  get isUnplayed() { return this.#visit.isUnplayed(secretOf(this.#token)); }

  played() { this.#visit.end(); }

  requested() { this.#visit.requested(); }

  /** Notes that something other than the storage has a token. @param {string} token */
  keptElsewhere(token) { if (secretOf(token) === secretOf(this.#token)) this.stored = true; }

  /** Tells the developer if nothing keeps the guest. A storage that fails is reported when it does. */
  warnIfTemporary() {
    if (!this.hasStorage && !this.stored) this.#warn(UNSAVED, 'there is neither localStorage nor a cookie: pass a storage as the option guest');
  }

  close() {
    this.#closed = true;
    this.#visit.close();
    this.#stopRetry();
  }

  /** @returns {string | undefined | Promise<string>} undefined if the storage throws */
  #load() {
    try {
      const value = this.#store.read();
      return !isPromise(value) ? tokenIn(value) : this.#inTime(value).then(tokenIn).catch((err) => {
        this.#warn(UNREADABLE, err);
        throw new Error(`${UNREADABLE}: ${err?.message ?? err}`);
      });
    } catch (err) {
      this.#warn(`${UNREADABLE}, so this client plays as a temporary guest`, err);
      return undefined;
    }
  }

  /** @returns {Promise<void> | undefined} a promise if the storage is asynchronous */
  #save() {
    const token = this.#token, saved = () => { if (this.hasStorage && secretOf(token) === secretOf(this.#token)) this.stored = true; };
    try {
      const result = this.#store.write(token);
      if (isPromise(result)) return this.#inTime(result).then(saved, (err) => this.#warn(UNSAVED, err));
      saved();
    } catch (err) {
      this.#warn(UNSAVED, err);
    }
    return undefined;
  }

  /** @param {PromiseLike<any>} result @returns {Promise<any>} */
  #inTime(result) {
    return new Promise((resolve, reject) => {
      const off = deadline(this.#env, STORAGE_MS, () => reject(new Error(`no result within ${STORAGE_MS / 1000} s`)));
      Promise.resolve(result).then(resolve, reject).then(off);
    });
  }
}
