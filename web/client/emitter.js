import { soon } from './globals.js';

/** A small event emitter. A listener that throws is reported, and the others still run. */
export class Emitter {
  #listeners;

  constructor(events) { this.#listeners = new Map(events.map((e) => [e, new Set()])); }

  /** Adds a listener, and returns a function that removes it. */
  on(event, fn) {
    const set = this.#listeners.get(event);
    if (!set) throw new TypeError(`no event ${event}: there are ${[...this.#listeners.keys()].join(', ')}`);
    set.add(fn);
    return () => this.off(event, fn);
  }
  off(event, fn) { this.#listeners.get(event)?.delete(fn); }
  once(event, fn) {
    const off = this.on(event, (v) => { off(); fn(v); });
    return off;
  }
  listens(event) { return this.#listeners.get(event).size > 0; }
  emit(event, value) {
    for (const fn of [...this.#listeners.get(event)]) if (!this._isSilent(event)) attempt(() => fn(value));
  }
  /** Reports whether an event is no longer delivered. @type {(event: string) => boolean} */
  _isSilent() { return false; }
}

/**
 * Calls a function of the game. An error surfaces as uncaught instead of breaking the session.
 * @template T @param {() => T} fn @returns {T | undefined}
 */
export function attempt(fn) {
  try { return fn(); } catch (err) { soon(() => { throw err; }); }
}
