import { LimpetError } from './codes.js';
import { deadline } from './deadline.js';

/** @typedef {import('./limpet.js').Room} Room */
/** @typedef {{resolve: (room: Room) => void, reject: (why: any) => void, off: () => void}} PendingJoin */

/** Older platforms give no reason. @param {AbortSignal} [signal] */
export const abortReason = (signal) => signal?.reason ?? Object.assign(new Error('the join was canceled'), { name: 'AbortError' });

/**
 * Holds the joins that wait for one membership. There may be several, for example when a page runs an effect twice, and
 * each can be canceled separately.
 */
export class PendingJoins {
  /** @type {Set<PendingJoin>} */
  #all = new Set();

  get size() { return this.#all.size; }

  /**
   * Adds a join; its promise rejects when signal aborts, and after timeout milliseconds.
   * @param {object} options
   * @param {AbortSignal} [options.signal]
   * @param {number} [options.timeout]
   * @param {import('./deadline.js').Env} options.env
   * @param {() => string} options.why returns the cause of a timeout
   * @param {() => void} options.cancelled is called when a join is canceled or times out
   * @returns {Promise<Room>}
   */
  add({ signal, timeout, env, why, cancelled }) {
    return new Promise((resolve, reject) => {
      /** @param {any} reason */
      const giveUp = (reason) => { this.#end(join); reject(reason); cancelled(); };
      const abort = () => giveUp(abortReason(signal));
      const stop = deadline(env, timeout ?? Infinity, () => giveUp(new LimpetError(204, why())));
      signal?.addEventListener('abort', abort);
      const join = { resolve, reject, off: () => { stop(); signal?.removeEventListener('abort', abort); } };
      this.#all.add(join);
    });
  }

  /** Resolves all joins with the room, and returns their number. @param {Room} room */
  resolve(room) { return this.#settle((join) => join.resolve(room)); }

  /** @param {LimpetError} err */
  reject(err) { return this.#settle((join) => join.reject(err)); }

  /** @param {(join: PendingJoin) => void} fn */
  #settle(fn) {
    const all = [...this.#all];
    for (const join of all) { this.#end(join); fn(join); }
    return all.length;
  }

  /** @param {PendingJoin} join */
  #end(join) { join.off(); this.#all.delete(join); }
}
