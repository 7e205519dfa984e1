import { RoomClock } from './clock.js';
import { fromBytes } from './codec.js';
import { liveRow } from './containers.js';
import { attempt, Emitter } from './emitter.js';
import { checkFunction, Followers } from './follow.js';
import { isBytes } from './payload.js';
import { Prediction } from './predict.js';
import { Smoother } from './smooth.js';
import { isAdopted, snapshot } from './snapshot.js';

/** @typedef {{env: import('./deadline.js').Env}} Link */

/** The part of a room through which a game reads the shared state. */
export class View extends Emitter {
  #followers = new Followers();
  #smoother = new Smoother();
  _clock = new RoomClock();
  /** @type {Set<Prediction>} */
  _predictions = new Set();
  /** @type {any} the last snapshot; #copied is the same while it is current */
  #copy;
  /** @type {any} */
  #copied;
  #adopted = false; // a store has taken ownership of a snapshot
  #shows = false;
  /** The shared state that this member sees. It keeps its identity. @type {any} */
  shared;

  /** @param {string[]} events @param {Link} link to the client */
  constructor(events, link) {
    super(events);
    this._link = link;
  }

  /** Calls fn with the shared state, now and whenever it has changed. @param {(shared: any) => void} fn */
  follow = (fn) => {
    checkFunction('follow', fn);
    return this.#followers.add(() => fn(this.shared), this.#shows);
  };

  /**
   * Calls fn with the value that pick selects and with its previous value, now and whenever it has changed.
   * @param {(shared: any) => any} pick @param {(value: any, previous: any) => void} fn
   */
  listen(pick, fn) {
    checkFunction('listen', pick, 'a function that selects a value, such as (shared) => shared.turn');
    return this.#followers.listen(() => pick(this.shared), fn, this.#shows);
  }

  /**
   * Calls fn for each existing and future row of a shared map or list, and its cleanup when the row is removed.
   * @param {any} rows @param {(row: any, key: any) => any} fn
   */
  each(rows, fn) { return this.#followers.each(rows, fn, this.#shows); }

  /** Returns a copy of the shared state, which shares its unchanged parts with the previous copy. */
  snapshot = () => {
    this.#adopted ||= isAdopted(this.#copy);
    return this.#copied ??= this.#copy = snapshot(this.shared, this.#copy, this.#adopted);
  };

  /** The last input that survives a restore. */
  get durable() { return 0; }

  get #now() { return this._link.env.now(); }

  /** The room's clock in milliseconds, the unit of times in the shared state. */
  now() { return this._clock.at(this.#now); }

  /**
   * Returns a row of the shared state as it should be drawn now. A missing row is returned unchanged.
   * @param {any} row @param {any} [options]
   */
  smooth(row, options) {
    if (typeof options !== 'object') options = undefined; // the index, in rows.map(room.smooth)
    if (!row) return row;
    row = liveRow(row);
    for (const p of this._predictions) if (p.row === row) return p.view(this.#now, options);
    return this.#smoother.view(row, this.#now, options);
  }

  /**
   * Makes smooth predict a row, by calling step for each input that was sent.
   * @param {() => any} row @param {(row: any, input: any) => void} step
   */
  predict(row, step) {
    checkFunction('predict', row, 'a function that returns the row');
    checkFunction('predict', step);
    const p = new Prediction(() => liveRow(row()), step);
    p.take(this.durable, this.#now);
    this._predictions.add(p);
    return () => { this._predictions.delete(p); };
  }

  /** Converts the option viewTime to whole milliseconds; 0 stands for none. @param {unknown} option */
  _viewTime(option) {
    if (option === undefined || option === false) return 0;
    const time = option === true ? this.#smoother.viewTime(this.#now) : option;
    if (typeof time !== 'number' || !(time >= 0 && time <= Number.MAX_SAFE_INTEGER)) {
      throw new TypeError(`viewTime: want true or a time of the room in milliseconds, not ${option}`);
    }
    return Math.round(time);
  }

  /** Applies an input to the predictions. @param {number} n @param {any} data @param {Uint8Array} payload its encoding */
  _predict(n, data, payload) {
    if (this._predictions.size === 0) return;
    const input = typeof data === 'string' || data === undefined ? data : isBytes(data) ? payload : JSON.parse(fromBytes(payload));
    for (const p of this._predictions) p.sent(n, input, this.#now);
  }

  /** Records that the next state is another room's. */
  _transferred() { this.#smoother.restart(); }

  /** Records that the next state does not continue this one. @param {boolean} transferred or else rewound */
  _diverge(transferred) { this.#followers.diverge(transferred); }

  /** Publishes a new state. @param {number} version @param {boolean} late whether states before it are missing */
  _show(version, late) {
    this.#shows = true;
    this.#smoother.take(version, this.#now, late);
    this._notify();
  }

  /** Notifies the game that the shared state has changed. */
  _notify() {
    this.#copied = null;
    for (const p of this._predictions) attempt(() => p.take(this.durable, this.#now));
    this.#followers.tell();
  }
}
