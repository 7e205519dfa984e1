// Tells whether a new guest is still empty, so that nobody is asked about her after a sign-in. In doubt, she has played.
import { getGlobal, listen } from './globals.js';

const KEY = 'limpet:new-guest'; // names a guest whom only the client that has created her knows
const ACTIONS = ['pointerup', 'keydown', 'click', 'input', 'submit', 'gamepadconnected'];

/** @param {string} secret */
const markOf = (secret) => secret.slice(0, 8);

/** Follows the guest whom a client has created, until she plays or another client finds her. */
export class FirstVisit {
  #secret = '';
  // Where the platform cannot tell, as outside a page, the player is behind everything.
  #hasActed = getGlobal('navigator')?.userActivation?.hasBeenActive ?? true;
  #isPressing = false; // a touch that turns into scrolling is canceled, and is no action
  #stops;
  #storage;

  /** @param {?Storage} storage the guest's, if other clients share it */
  constructor(storage) {
    this.#storage = storage;
    const on = (/** @type {string} */ event, /** @type {() => void} */ fn) => listen(getGlobal('window'), event, fn, { capture: true });
    this.#stops = this.#hasActed ? [] : [
      on('pointerdown', () => { this.#isPressing = true; }),
      on('pointercancel', () => { this.#isPressing = false; }),
      ...ACTIONS.map((event) => on(event, () => { this.#hasActed = true; })),
    ];
  }

  /** Notes that the client has created a guest. @param {string} secret */
  begin(secret) {
    this.#secret = secret;
    this.#withStorage((storage) => storage.setItem(KEY, markOf(secret)));
  }

  /** Notes that the client has found a stored guest. Her creator cannot see what she does here. @param {string} secret */
  found(secret) { if (secret !== this.#secret) this.#unmark(secret); }

  /** Notes that the guest has played. */
  end() {
    if (this.#secret) this.#unmark(this.#secret);
    this.#secret = '';
  }

  /** Notes a request. Until the player acts, the page only sends those that fill it, such as one for a leaderboard. */
  requested() {
    const isInFrame = getGlobal('document')?.activeElement?.tagName === 'IFRAME'; // whose events do not arrive here
    if (this.#hasActed || this.#isPressing || isInFrame) this.end();
  }

  /** Reports whether the guest with a secret is new and has not played. @param {string | undefined} secret */
  isUnplayed(secret) { return secret === this.#secret && (!this.#storage || this.#isMarked(secret)); }

  close() { for (const stop of this.#stops) stop(); }

  /** @param {string} secret */
  #isMarked(secret) { return this.#withStorage((storage) => storage.getItem(KEY)) === markOf(secret); }

  /** @param {string} secret */
  #unmark(secret) { if (this.#isMarked(secret)) this.#withStorage((storage) => storage.removeItem(KEY)); }

  /** @param {(storage: Storage) => unknown} use */
  #withStorage(use) {
    try { return this.#storage && use(this.#storage); } catch { return null; } // without the mark, she has played
  }
}
