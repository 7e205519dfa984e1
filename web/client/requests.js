import { LimpetError } from './codes.js';

/** @typedef {{n: number, payload: Uint8Array, view?: number}} Request */

/**
 * The requests of one membership that have no response yet. Each is always sent whole, because a room that has lost it
 * takes any copy for the first.
 */
export class Requests {
  /** @type {Map<number, {request: Request, resolve: (answer: any) => void, reject: (err: Error) => void}>} by number, the oldest first */
  #open = new Map();
  /** The requests that the room has received, and whose responses it must resend. @type {Request[]} */
  again = [];

  get size() { return this.#open.size; }

  /** @param {Request} request @param {(answer: any) => void} resolve @param {(err: Error) => void} reject */
  add(request, resolve, reject) { this.#open.set(request.n, { request, resolve, reject }); }

  /** Requests the responses again for all numbers below next. @param {number} next */
  ask(next) { this.again = [...this.#open.values()].map(({ request }) => request).filter(({ n }) => n < next); }

  /** Returns the number up to which no response is awaited, to send with request n. @param {number} n */
  answered(n) { return Math.min(n, ...this.#open.keys()) - 1; }

  /** @param {{n: number, code: number, answer: {text: string}}} response */
  settle({ n, code, answer }) {
    if (code === 0) this.#open.get(n)?.resolve(answer);
    this.fail(new LimpetError(code, answer.text), n, n);
  }

  /** Rejects the requests from..to, unless they are already resolved. @param {Error} err */
  fail(err, from = 1, to = Infinity) {
    for (const [n, { reject }] of this.#open) {
      if (n < from || n > to) continue;
      this.#open.delete(n);
      reject(err);
    }
  }
}
