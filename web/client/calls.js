import { deadline } from './deadline.js';
import { getGlobal } from './globals.js';

const MAX_ATTEMPTS = 5; // of one call; it then waits for those in flight
const REPEAT_MS = 5_000; // between attempts, while the client has no working connection
const MIN_GRACE_MS = 5_000;

/**
 * What the client's connection knows of the path that its HTTP requests take too.
 * @typedef {object} Path
 * @property {() => void} watch starts the pings that follow traffic
 * @property {() => boolean} isSuspect whether the client is looking for a connection that works
 */

/** Sends the HTTP requests that are safe to repeat, and repeats those whose path may have died. */
export class Calls {
  /** @type {Set<Call>} */
  #pending = new Set();
  #env;
  #path;

  /** @param {import('./deadline.js').Env} env @param {Path} path */
  constructor(env, path) {
    this.#env = env;
    this.#path = path;
  }

  get size() { return this.#pending.size; }

  /** @param {string} url @param {RequestInit} init @returns {Promise<Response>} */
  fetch(url, init) {
    const call = new Call(url, init, this.#env, this.#path);
    this.#pending.add(call);
    this.#path.watch();
    call.send();
    return call.result.finally(() => this.#pending.delete(call));
  }

  /** Records that the connection has gone silent or has broken. */
  pathFailed() { for (const call of this.#pending) call.send(); }
}

/** One request. Its attempts run side by side, because an earlier one may still succeed. */
class Call {
  /** @type {Set<{abort: () => void}>} in flight */
  #attempts = new Set();
  #left = MAX_ATTEMPTS;
  /** @type {?Response} the first one with an error's status */
  #rejection = null;
  /** @type {(outcome: Response | Promise<never>) => void} */
  #resolve = () => {};
  #stopTimer = () => {};
  #beganAt;
  #url;
  #init;
  #env;
  #path;

  /** @param {string} url @param {RequestInit} init @param {import('./deadline.js').Env} env @param {Path} path */
  constructor(url, init, env, path) {
    this.#url = url;
    this.#init = init;
    this.#env = env;
    this.#path = path;
    this.#beganAt = env.now();
    /** @type {Promise<Response>} */
    this.result = new Promise((resolve) => { this.#resolve = resolve; });
  }

  async send() {
    if (this.#left === 0) return;
    // A browser's cache makes a request wait for an earlier one with the same URL.
    const init = this.#left === MAX_ATTEMPTS ? this.#init : { ...this.#init, cache: 'no-store' };
    const attempt = abortable(init.signal);
    this.#left -= 1;
    this.#attempts.add(attempt);
    this.#repeatLater();
    try {
      const response = await getGlobal('fetch')(this.#url, { ...init, signal: attempt.signal });
      if (this.#attempts.delete(attempt)) this.#responded(response);
    } catch (err) {
      const wasLast = this.#attempts.delete(attempt) && this.#attempts.size === 0;
      if (wasLast) this.#end(this.#rejection ?? Promise.reject(err));
    }
  }

  #repeatLater() { this.#setTimer(REPEAT_MS, () => (this.#path.isSuspect() ? this.send() : this.#repeatLater())); }

  /** @param {Response} response */
  #responded(response) {
    const isRejection = response.status >= 400;
    if (!isRejection || this.#attempts.size === 0) this.#end(response);
    else if (!this.#rejection) {
      // Another attempt may have spent the code or the proof, so its response gets time to arrive.
      this.#rejection = response;
      this.#left = 0;
      this.#setTimer(Math.max(MIN_GRACE_MS, this.#env.now() - this.#beganAt), () => this.#end(response));
    }
  }

  /** @param {number} ms @param {() => void} fn */
  #setTimer(ms, fn) {
    this.#stopTimer();
    this.#stopTimer = deadline(this.#env, ms, fn);
  }

  /** @param {Response | Promise<never>} outcome */
  #end(outcome) {
    this.#left = 0;
    this.#stopTimer();
    for (const attempt of this.#attempts) attempt.abort();
    this.#attempts.clear();
    this.#resolve(outcome);
  }
}

/**
 * Returns a signal that follows the caller's, and a function that aborts it. Where signals cannot be combined, a surplus
 * attempt runs until the platform ends it.
 * @param {?AbortSignal} [given] @returns {{signal?: ?AbortSignal, abort: () => void}}
 */
function abortable(given) {
  const Signal = getGlobal('AbortSignal');
  if (!Signal?.any || (given && !(given instanceof Signal))) return { signal: given, abort: () => {} };
  const own = new (getGlobal('AbortController'))();
  return { signal: given ? Signal.any([given, own.signal]) : own.signal, abort: () => own.abort() };
}
