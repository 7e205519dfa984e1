import { deadline } from './deadline.js';

/** @typedef {string | Uint8Array | undefined} Token */

/**
 * Gets the token for each connection. A function is called each time, even if an earlier call is still pending. The
 * first result is used, however late it arrives.
 */
export class TokenSource {
  /** @type {((token: Token) => void) | null} receives the token for the current attempt */
  #waiter = null;
  /** @type {?{token: Token}} a result that arrived between attempts */
  #late = null;
  #source;
  #env;

  /** @param {Token | (() => Token | Promise<Token>)} given @param {import('./deadline.js').Env} env */
  constructor(given, env) {
    this.#source = given;
    this.#env = env;
  }

  /** @param {number} ms the timeout @returns {Promise<Token>} */
  async get(ms) {
    const given = this.#source;
    if (typeof given !== 'function') return given;
    const late = this.#late;
    this.#late = null;
    if (late) return late.token;
    return new Promise((resolve, reject) => {
      const off = deadline(this.#env, ms, () => end(() => reject(new Error(`the token function has not returned for ${ms / 1000} s`))));
      /** @param {() => void} settle */
      const end = (settle) => { off(); if (this.#waiter === take) this.#waiter = null; settle(); };
      /** @param {Token} token */
      const take = (token) => end(() => resolve(token));
      this.#waiter = take;
      new Promise((answer) => { answer(given()); }).then((token) => this.#receive(/** @type {Token} */ (token)), (err) => end(() => reject(err)));
    });
  }

  /** @param {Token} token */
  #receive(token) {
    if (this.#waiter) this.#waiter(token);
    else this.#late = { token };
  }
}
