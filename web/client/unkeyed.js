// Rows of a list without keys are updated in place: when a log of the last three lines gets a fourth, its three
// objects take the contents of their neighbors. These helpers let `each` notice that.
import { fieldsOf } from './shared-state.js';

const MAX_SCROLL = 256; // rows; bounds the search

/**
 * Returns a value as a string, for comparisons. It omits properties that the game has added, and maps, which are
 * updated in place.
 * @param {any} x @returns {string}
 */
export function print(x) {
  if (typeof x === 'string') return JSON.stringify(x);
  if (typeof x !== 'object' || x === null || ArrayBuffer.isView(x)) return `(${x})`;
  return `[${Array.isArray(x) ? x.map(print) : fieldsOf(x).map(({ name }) => print(x[name]))}]`;
}

/** Returns the string fields of a row, for comparisons. @param {any} row */
export const printText = (row) => print(fieldsOf(row).map(({ name }) => row[name]).filter((x) => typeof x === 'string'));

/** Detects whether the rows of a list have shifted. */
export class Scrolling {
  /** @type {string[]} */
  #was = [];

  /**
   * Records the current rows, and returns by how many positions those from an index on have shifted toward the start
   * (negative: toward the end), as docs/reference/state-format.md specifies.
   * @param {any[]} rows
   */
  take(rows) {
    const was = this.#was, is = this.#was = rows.map(print);
    const changed = is.reduce((n, row, i) => n + Number(row !== was[i]), 0);
    for (let n = 1; changed > 0 && n <= Math.min(MAX_SCROLL, Math.max(was.length, is.length)); n++) {
      for (const by of [n, -n]) {
        const from = Math.max(0, -by), to = Math.min(is.length, was.length - by);
        if (to <= from || is.length - (to - from) >= changed) continue;
        let i = from;
        while (i < to && is[i] === was[i + by]) i++;
        if (i === to) return { from: 0, by };
      }
    }
    const common = Math.min(was.length, is.length);
    let prefix = 0, suffix = 0;
    while (prefix < common && is[prefix] === was[prefix]) prefix++;
    while (prefix + suffix < common && is[is.length - 1 - suffix] === was[was.length - 1 - suffix]) suffix++;
    return { from: common - suffix, by: suffix > 0 ? was.length - is.length : 0 };
  }
}

/** The fields of a row that a callback has read, with their values at the time. */
export class Reads {
  /** @type {Map<string, string>} printed */
  #values = new Map();
  /** @type {string | undefined} a row that is a list is replaced when it changes, so all of it counts */
  #list;

  /**
   * Calls fn, and records which fields of the row it reads. It installs temporary accessors, because a proxy would not
   * be identical to the row in the list.
   * @template T @param {Record<string, any>} row @param {() => T} fn
   */
  during(row, fn) {
    const names = Array.isArray(row) ? [] : fieldsOf(row).map(({ name }) => name), read = new Set();
    const values = Object.fromEntries(names.filter((name) => name in row).map((name) => [name, row[name]]));
    if (Array.isArray(row)) this.#list = print(row);
    for (const name in values) {
      Reflect.defineProperty(row, name, { get: () => { read.add(name); return values[name]; }, set: (value) => { values[name] = value; } });
    }
    try {
      return fn();
    } finally {
      for (const name in values) if (name in row) Reflect.defineProperty(row, name, { value: values[name], writable: true });
      for (const name of read) this.#values.set(name, print(values[name]));
    }
  }

  /** Reports whether one of those fields has another value in a row. @param {Record<string, any>} row @param {boolean} textOnly */
  differ(row, textOnly) {
    for (const [name, was] of this.#values) if ((!textOnly || typeof row[name] === 'string') && print(row[name]) !== was) return true;
    return this.#list !== undefined && !textOnly && print(row) !== this.#list;
  }
}
