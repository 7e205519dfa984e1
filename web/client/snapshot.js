import { unchangedSince } from './shared-state.js';

/** Maps each copy to the object that it was last copied from. @type {WeakMap<object, object>} */
const originals = new WeakMap();

/** Returns the original of a part of a snapshot, and any other value unchanged. @param {any} x @returns {any} */
export const originalOf = (x) => originals.get(x) ?? x;

/** @param {any} x */
const isMarked = (x) => typeof x === 'object' && x !== null && Object.getOwnPropertySymbols(x).length > 0;

/**
 * Reports whether a store has taken ownership of a snapshot. Solid 1's store marks the objects that it holds or a page
 * reads with a symbol, and its reconcile overwrites rows. A row that is reused at another index would be overwritten
 * before it is read.
 * @param {object} [copy]
 */
export const isAdopted = (copy = {}) => isMarked(copy) || Object.values(copy).some(isMarked);

/**
 * Copies plain data. Parts that equal those of the earlier copy are reused, including rows that have moved within a
 * list. With `adopted`, a row of a list is reused only if it is unchanged and at the same index.
 * @param {any} x @param {any} [old] @param {boolean} [adopted]
 * @param {number} [since] the moment of the earlier copy, if nobody else has had it: what no state has changed is not read
 * @returns {any}
 */
export function snapshot(x, old, adopted = false, since = -1) {
  if (typeof x !== 'object' || x === null) return x;
  if (since >= 0 && originals.get(old) === x && unchangedSince(x, since)) return old;
  let same = true;
  const part = (/** @type {any} */ value, /** @type {any} */ was, /** @type {any} */ from = was) => {
    let is = snapshot(value, from, adopted, since);
    if (adopted && Array.isArray(x) && is !== was) is = snapshot(value);
    same &&= Object.is(is, was);
    return is;
  };
  /** @type {any} */
  let is;
  if (x instanceof Map) {
    if (!(old instanceof Map)) old = undefined;
    is = new Map([...x].map(([key, row]) => [key, part(row, old?.get(key))]));
    same &&= is.size === old?.size;
  } else if (Array.isArray(x) || ArrayBuffer.isView(x)) {
    if (Array.isArray(x) ? !Array.isArray(old) : !ArrayBuffer.isView(old)) old = undefined;
    /** @type {Map<any, any> | undefined} */
    let copies;
    /** @type {Set<any> | undefined} */
    let present;
    let moved = false;
    const copyOf = (/** @type {any} */ row, /** @type {any} */ here) => {
      if (typeof row !== 'object' || !old || originals.get(here) === row) return here;
      copies ??= new Map(old.map((/** @type {any} */ copy) => [originals.get(copy), copy]));
      present ??= new Set(/** @type {any[]} */ (x));
      const copy = copies.get(row);
      moved ||= copy !== undefined;
      if (copy) return adopted || isMarked(copy) ? null : copy;
      return present.has(originals.get(here)) ? null : here; // never another row's copy
    };
    is = /** @type {any} */ (x).map((/** @type {any} */ row, /** @type {number} */ i) => part(row, old?.[i], copyOf(row, old?.[i])));
    // A store may hold the old list unmarked. Without a key of its own, reconcile replaces a list whose `id` differs.
    if (moved && !adopted) Object.defineProperty(is, 'id', { value: Symbol('list') });
    same &&= is.length === old?.length;
  } else if (Object.getPrototypeOf(x) !== Object.prototype) {
    return x; // added by the game, such as a sprite that it keeps in a row
  } else {
    if (typeof old !== 'object' || old instanceof Map || Array.isArray(old) || ArrayBuffer.isView(old)) old = undefined;
    is = {};
    for (const name in x) is[name] = part(x[name], old?.[name]);
    same &&= Object.keys(is).length === Object.keys(old ?? is).length;
  }
  if (same && old) is = old;
  if (originals.get(is) !== x) originals.set(is, x);
  return is;
}
