import { unwrap } from './containers.js';
import { attempt } from './emitter.js';
import { fieldsOf, isUnkeyed, moment, rowsOf, sourceOf, unchangedSince } from './shared-state.js';
import { snapshot } from './snapshot.js';
import { print, printText, Reads, Scrolling } from './unkeyed.js';

/** @typedef {() => void} Stop */
/**
 * @typedef {object} Row a row for which the callback of an `each` was called
 * @property {any} source
 * @property {Reads} [reads] if it has no key
 * @property {boolean} cleans whether the callback returned a cleanup
 * @property {boolean} follows whether it called follow or each
 * @property {Stop} gone
 * @property {(row: any) => boolean} [replaced] for the next state: whether its key names another row there
 */

/** Throws a TypeError unless fn is a function. @param {string} method @param {any} fn @param {string} [what] */
export function checkFunction(method, fn, what = 'a function') {
  if (typeof fn !== 'function') throw new TypeError(`${method}: want ${what}, not ${fn}`);
}

/** Notifies a game of changes to a room's shared state. Subscriptions made in a callback of `each` end with its row. */
export class Followers {
  /** @type {Set<Stop>} */
  #all = new Set();
  /** @type {Stop[] | undefined} the subscriptions of the row whose callback is running */
  #begun;
  /** @type {Set<Map<any, Row>>} the rows of each `each` */
  #rows = new Set();
  /** The moment of the last call of diverge. */
  #diverged = -1;

  /** Calls fn for each new state, and immediately if `now` is true. @param {Stop} fn @param {boolean} now @returns {Stop} */
  add(fn, now) {
    const follower = () => attempt(fn);
    const stop = () => { this.#all.delete(follower); };
    this.#all.add(follower);
    this.#begun?.push(stop);
    if (now) follower();
    return stop;
  }

  /**
   * Calls fn with the first result of pick, and with each that differs from the one before. It passes copies, because
   * the state changes in place, and compares with a copy of its own, because fn may sort a list.
   * @param {() => any} pick @param {(value: any, previous: any) => void} fn @param {boolean} now
   * @returns {Stop}
   */
  listen(pick, fn, now) {
    checkFunction('listen', fn);
    /** @type {any} */
    let value;
    let called = false, since = -1;
    return this.add(() => {
      const previous = value;
      value = snapshot(pick(), previous, false, since);
      since = moment();
      if (called && Object.is(value, previous)) return;
      called = true;
      fn(snapshot(value), snapshot(previous));
    }, now);
  }

  /**
   * Records that the next state does not continue this one, so that a key may refer to a different row. Rows are then
   * compared by their string fields. After a transfer, those with a cleanup are compared by all fields.
   * @param {boolean} transferred
   */
  diverge(transferred) {
    this.#diverged = moment();
    for (const current of this.#rows) {
      for (const row of current.values()) {
        if (row.reads || row.follows && !row.cleans || row.replaced && !transferred) continue;
        const contents = transferred && row.cleans ? print : printText, was = contents(row.source.shown ?? row.source);
        row.replaced = (next) => contents(next) !== was;
      }
    }
  }

  tell() { for (const follower of [...this.#all]) if (this.#all.has(follower)) follower(); }

  /**
   * Calls fn for each existing and future row. Calls its cleanup when the row is removed or the subscription ends.
   * @param {any} rows a map or a list of the state, or a function that returns one
   * @param {(row: any, key: any) => any} fn @param {boolean} now
   * @returns {Stop}
   */
  each(rows, fn, now) {
    checkFunction('each', fn);
    if (!(rows instanceof Map || Array.isArray(rows))) checkFunction('each', rows, 'a map or list that the room shares, or a function that returns it');
    /** @type {Map<any, Row>} by key */
    const current = new Map(), scrolling = new Scrolling();
    /** @type {any[]} the keys in their last order, if they are only indexes */
    let places = [];
    /** @type {any} the rows as of the moment `since` */
    let seen;
    let over = false, since = -1;
    this.#rows.add(current);
    const end = (/** @type {any} */ key) => {
      const row = current.get(key);
      if (current.delete(key)) row?.gone();
    };
    /**
     * Ends the rows that have moved. The callback is not repeated for one without a cleanup.
     * @param {Map<any, any>} is @param {number} from @param {number} by
     */
    const scroll = (is, from, by) => {
      const keys = [...is.keys()], moved = new Map();
      places.forEach((key, i) => {
        const row = current.get(key), to = i - by >= from ? keys[i - by] : undefined;
        if (i < from || (from > 0 && to === key)) return; // it has kept its index, or its object in a list that the game has filtered
        if (!row || row.follows && !row.cleans) return; // it follows its index itself
        if (!row.cleans && fn.length < 2 && to !== undefined) moved.set(to, { ...row, source: sourceOf(is.get(to)) });
        end(key);
      });
      for (const [key, row] of moved) if (!current.has(key)) current.set(key, row);
    };
    const unfollow = this.add(() => {
      const list = unwrap(typeof rows === 'function' ? rows() : rows);
      if (list === seen && since > this.#diverged && unchangedSince(list, since)) return;
      [seen, since] = [list, moment()];
      const is = rowsOf(list), unkeyed = hasNoKeys(list, is);
      const { from, by } = scrolling.take(unkeyed ? [...is.values()] : []);
      if (by !== 0) scroll(is, from, by);
      places = unkeyed ? [...is.keys()] : [];
      for (const [key, row] of current) {
        if (isReplaced(row, is.get(key))) end(key);
        row.replaced = undefined;
      }
      for (const [key, row] of is) {
        if (over) return;
        if (row == null || current.has(key)) continue;
        current.set(key, this.#begin(row, () => fn(row, key), isUnkeyed(row) || unkeyed && Array.isArray(row)));
        if (over) end(key); // the callback has unsubscribed
      }
    }, now);
    const stop = () => {
      over = true;
      unfollow();
      this.#rows.delete(current);
      for (const key of current.keys()) end(key);
    };
    this.#begun?.push(stop);
    return stop;
  }

  /** Calls a row's callback. @param {any} row @param {() => any} fn @param {boolean} unkeyed @returns {Row} */
  #begin(row, fn, unkeyed) {
    const outer = this.#begun, reads = unkeyed ? new Reads() : undefined;
    /** @type {Stop[]} */
    const begun = this.#begun = [];
    const cleanup = attempt(reads ? () => reads.during(row, fn) : fn), cleans = typeof cleanup === 'function';
    this.#begun = outer;
    const gone = () => {
      for (const stop of begun) stop();
      if (cleans) attempt(cleanup);
    };
    return { source: sourceOf(row), reads, cleans, follows: begun.length > 0, gone };
  }
}

/** Reports whether rows are structs without keys, or the primitive values or lists in a shared list. @param {any} list @param {Map<any, any>} rows */
function hasNoKeys(list, rows) {
  if (!Array.isArray(list)) return false;
  for (const row of rows.values()) if (row != null) return isUnkeyed(row) || sourceOf(list) !== list && fieldsOf(row).length === 0;
  return false;
}

/**
 * Reports whether a different row has replaced one. A callback that follows its row sees changes itself, and one
 * without a cleanup would add a duplicate for each number that changes.
 * @param {Row} was @param {any} row
 */
function isReplaced({ source, reads, cleans, follows, replaced }, row) {
  return !Object.is(sourceOf(row), source) || replaced?.(row) || !follows && reads !== undefined && reads.differ(row, !cleans);
}
