// Decodes a room's shared state, as specified in docs/reference/state-format.md. Numbers are sent as deltas. They are
// applied to a private copy, so the game may safely write to the objects that it sees.
import { decodeText } from './utf8.js';

export const BOOL = 1, NUMBER = 2, FLOAT = 3, SINGLE = 4, TEXT = 5, BYTES = 6, OPTIONAL = 7, STRUCT = 8, LIST = 9, KEYED = 10, MAP = 11;
const GONE = 0, CHANGED = 1, AGAIN = 2, NEW = 3; // what happened to a row
const MOVE = 1; // a header that belongs to no row
const KEY = 4, WIDE_INNER = 32, WIDE_KEYS = 64, WIDE_VALUES = 128; // a field's marks
const MAX_ROWS = 1 << 20;

/**
 * @typedef {object} Form describes how a value is encoded
 * @property {number} kind
 * @property {number} per steps per unit
 * @property {Field[]} fields
 * @property {Form} [of] an optional value, or a row
 * @property {Form} [key] of a map, or the field that is the key of a list's rows
 * @property {boolean} [wide] a string that holds an integer, which is exposed as a number if that is exact
 * @typedef {Form & {name: string, marks: number}} Field
 */

/** Counts the states that all rooms have taken. A state marks each struct, list and map on its way to a change with it. */
let taken = 0;

/** The private copy of a struct, a list or a map. */
class Source {
  changedIn = taken;
  /** Solid's store wraps any object without such a tag in a proxy, which would hide a row's identity. */
  get [Symbol.toStringTag]() { return 'Source'; }
}

/** A struct. */
class Struct extends Source {
  /** @type {Field[]} */
  fields = [];
  /** @type {any[]} the private copy of each field: steps of a number, bytes, one of these classes, or null for no value */
  has = [];
  /** @param {Record<string, any>} shown what the game sees */
  constructor(shown) {
    super();
    this.shown = shown;
    setSource(shown, this);
  }
}

/** The rows of a list, by index, or of a keyed list or a map, by number. */
class Rows extends Source {
  /** @type {any[]} */
  has = [];
  /** @type {any[]} */
  keys = [];
  /** @type {Map<any, number>} from a key to its row's number */
  numbers = new Map();
  /** @type {number[]} of a keyed list */
  order = [];
  /** @type {any} an array or a Map */
  shown = undefined;
  /** True while the value is null. Its Map is kept, because the game may hold it. */
  absent = false;

  /** Removes all rows, also from references that the game still holds. */
  end() {
    this.changedIn = taken;
    if (this.shown instanceof Map) this.shown.clear();
    else this.replace([]);
  }

  /** Records the keys of a list by index. Rows with a duplicate key get a synthetic one. */
  index() {
    this.numbers = new Map();
    this.order = this.has.map((_, i) => i);
    this.keys = this.has.map((row, i) => {
      const key = keyOf(row), unique = row === null || this.numbers.has(key) ? `${key}#${i}` : key;
      this.numbers.set(unique, i);
      return unique;
    });
  }

  /** Exposes a list, unless it is unchanged. @param {any[]} list */
  replace(list) {
    if (list.length === this.shown?.length && list.every((row, i) => Object.is(row, this.shown[i]))) return;
    this.shown = list;
    setSource(list, this);
  }
}

/** Returns the key of a row of a list. @param {any} row */
const keyOf = (row) => (row instanceof Struct ? row.has[row.fields.findIndex((f) => f.marks & KEY)] : undefined);

/** Groups rows by key, each group in reverse order. @param {any[]} rows @returns {Map<any, Struct[]>} */
function byKey(rows) {
  const all = new Map();
  for (const row of rows.filter((x) => x instanceof Struct).reverse()) {
    const key = keyOf(row);
    if (!all.get(key)?.push(row)) all.set(key, [row]);
  }
  return all;
}

/** Marks the strings in a field that hold integers. @param {Field} field */
function widen(field) {
  const keys = [WIDE_KEYS, WIDE_INNER];
  for (let /** @type {Form | undefined} */ f = field; f; f = f.of) {
    if (f.kind === TEXT && field.marks & WIDE_VALUES) f.wide = true;
    if (f.kind === MAP && f.key && field.marks & (keys.shift() ?? 0)) f.key.wide = true;
  }
  return field;
}

/** @param {string} digits */
const narrow = (digits) => (Number.isSafeInteger(Number(digits)) ? Number(digits) : digits);

const SOURCE = Symbol('source'); // links an object that the game sees to its private copy

/** @param {object} shown @param {Struct | Rows} value */
const setSource = (shown, value) => Object.defineProperty(shown, SOURCE, { value, configurable: true });

/** Returns a row's identity. A primitive value is its own, so it is a different row once it changes. @param {any} row */
export const sourceOf = (row) => row?.[SOURCE] ?? row;

/** Links a map that the game sees to its private copy. @type {WeakMap<object, Rows>} */
const maps = new WeakMap();

/** Returns the present, for `unchangedSince`. */
export const moment = () => taken;

/**
 * Reports whether a value is a part of a shared state, and no state has changed anything in it since a moment. Bytes never
 * change, because a state replaces them.
 * @param {any} shown @param {number} then
 */
export const unchangedSince = (shown, then) => (shown?.[SOURCE] ?? maps.get(shown))?.changedIn <= then || sharedBytes.has(shown);

/** @type {WeakSet<Uint8Array>} */
const sharedBytes = new WeakSet();

/** Returns the fields of an object that the game sees. @param {any} shown @returns {Field[]} */
export const fieldsOf = (shown) => shown[SOURCE]?.fields ?? [];

/** The fields of structs that are rows of lists without keys. @type {WeakSet<Field[]>} */
const listed = new WeakSet();

/** Reports whether a value is a struct that is identified only by its index in a list. @param {any} row */
export const isUnkeyed = (row) => row != null && listed.has(fieldsOf(row));

/**
 * Returns the current rows of a map, or of a current or earlier shared list, by key or else by index. In a list that
 * the game has created, each row is its own key.
 * @param {any} shown @returns {Map<any, any>}
 */
export function rowsOf(shown) {
  if (shown instanceof Map) return shown;
  const x = shown?.[SOURCE], /** @type {any[]} */ list = x?.shown ?? shown ?? [];
  return new Map(list.map((row, i) => [x ? x.keys[x.order[i]] ?? i : row, row]));
}

/** @returns {never} */
export const fail = () => { throw new RangeError("the room's state can't be read"); };

/** Reads one state. */
class Reader {
  at = 0;
  /** @param {Uint8Array} bytes */
  constructor(bytes) {
    this.bytes = bytes;
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  byte() { return this.at < this.bytes.length ? this.bytes[this.at++] : fail(); }

  uint() {
    let b = this.byte();
    if (b < 0x80) return b;
    let n = b & 0x7f;
    for (let scale = 0x80; b >= 0x80; scale *= 0x80) n += ((b = this.byte()) & 0x7f) * scale;
    return n <= Number.MAX_SAFE_INTEGER ? n : fail();
  }

  /**
   * Reads a delta and adds it to a number. The high part is added first, because the delta may not be a safe integer.
   * @param {number} to
   */
  add(to) {
    let b = this.byte();
    if (b < 0x80) return to + ((b >>> 1) ^ -(b & 1));
    const low = (b & 0x7f) >>> 1, negative = b & 1;
    let high = 0;
    for (let scale = 0x40; b >= 0x80; scale *= 0x80) high += ((b = this.byte()) & 0x7f) * scale;
    const n = negative ? to - high - low - 1 : to + high + low;
    return Number.isSafeInteger(n) ? n : fail();
  }

  /** @param {number} max */
  count(max) {
    const n = this.uint();
    return n <= max ? n : fail();
  }

  take() {
    const n = this.uint();
    if (n > this.bytes.length - this.at) fail();
    return this.bytes.subarray(this.at, this.at += n);
  }

  /** @returns {Form} */
  form(depth = 0) {
    /** @type {Form} */
    const f = { kind: this.byte(), per: 1, fields: [] };
    if (f.kind < BOOL || f.kind > MAP || depth > 100) fail();
    if (f.kind === NUMBER) f.per = this.uint() || fail();
    if (f.kind === MAP) f.key = this.form(depth + 1);
    if (f.kind === OPTIONAL || f.kind >= LIST) f.of = this.form(depth + 1);
    if (f.kind === LIST && f.of) {
      const { fields } = f.of.kind === OPTIONAL ? f.of.of ?? f.of : f.of;
      f.key = fields.find((x) => x.marks & KEY);
      if (!f.key) listed.add(fields);
    }
    if (f.kind === KEYED) f.key = f.of?.fields.find((x) => x.marks & KEY) ?? fail();
    if (f.kind === STRUCT) {
      for (let n = this.uint(); n > 0; n--) {
        const name = decodeText(this.take()), marks = this.byte();
        if (name === '__proto__') fail();
        f.fields.push(widen({ ...this.form(depth + 1), name, marks }));
      }
    }
    return f;
  }

  /**
   * Reads a full value. It reuses the objects of the previous value where their types match.
   * @param {Form} f @param {any} had @returns {any}
   */
  whole(f, had) {
    switch (f.kind) {
      case BOOL: return this.byte() === 1;
      case NUMBER: return this.add(0);
      case FLOAT: return this.view.getFloat64((this.at += 8) - 8);
      case SINGLE: return this.view.getFloat32((this.at += 4) - 4);
      case TEXT: return f.wide ? narrow(decodeText(this.take())) : decodeText(this.take());
      case BYTES: return this.take().slice();
      case OPTIONAL: return this.optional(f, had);
      case STRUCT: return this.struct(f, had instanceof Struct ? had : new Struct({}));
      default: return this.rows(f, had instanceof Rows ? had : new Rows());
    }
  }

  /** @param {Form} f @param {any} x @returns {any} */
  optional(f, x) {
    const what = this.byte(), of = /** @type {Form} */ (f.of);
    if (what === 0) return x instanceof Rows ? vacate(x) : null;
    if (what === 1) return this.whole(of, x);
    return what === 2 && x != null && !x.absent ? this.change(of, x) : fail();
  }

  /** @param {Form} f @param {Struct} x */
  struct(f, x) {
    const { fields, has: had } = x;
    const has = f.fields.map((g, i) => {
      const j = fields[i]?.name === g.name ? i : fields.findIndex((old) => old.name === g.name);
      const value = this.whole(g, had[j]);
      x.shown[g.name] = show(g, value);
      return value;
    });
    x.changedIn = taken;
    x.fields = f.fields;
    x.has = has;
    fields.forEach((old, i) => {
      if (f.fields.some((g) => g.name === old.name)) return;
      if (had[i] instanceof Rows) had[i].end();
      delete x.shown[old.name];
    });
    return x;
  }

  /** @param {Form} f @param {Rows} x */
  rows(f, x) {
    const of = /** @type {Form} */ (f.of), { has, numbers } = x;
    x.changedIn = taken;
    x.has = [];
    x.absent = false;
    x.numbers = new Map();
    x.keys = [];
    x.order = [];
    if (f.kind === LIST) {
      const readRow = this.places(f, has);
      for (let i = 0, n = this.count(MAX_ROWS); i < n; i++) x.has.push(readRow(has[i]));
      if (f.key) x.index();
      x.replace(x.has.map((row) => show(of, row)));
      return x;
    }
    if (f.kind === MAP && !(x.shown instanceof Map)) maps.set(x.shown = new Map(), x);
    this.heads(f, x, (key) => has[numbers.get(key) ?? -1]);
    if (f.kind === KEYED) this.order(f, x);
    else for (const key of x.shown.keys()) if (!x.numbers.has(key)) x.shown.delete(key);
    return x;
  }

  /**
   * Returns a function that reads a row of a list into the objects of the row that had its key, or else its index.
   * @param {Form} f @param {any[]} gone the rows that are replaced @returns {(had: any) => any}
   */
  places(f, gone) {
    const of = /** @type {Form} */ (f.of);
    if (!f.key) return (had) => this.whole(of, had);
    const free = byKey(gone);
    return () => {
      const at = this.at, row = this.whole(of, undefined), old = row && free.get(keyOf(row))?.pop();
      if (!old) return row;
      this.at = at;
      return this.whole(of, old);
    };
  }

  /** Reads and applies the change of a value. @param {Form} f @param {any} x @returns {any} */
  change(f, x) {
    switch (f.kind) {
      case NUMBER: return this.add(x);
      case BYTES: return this.runs(x);
      case OPTIONAL: return this.optional(f, x);
      case STRUCT: this.fields(x, this.set(f)); return x;
      case LIST: this.list(f, x); return x;
      case KEYED: case MAP:
        this.heads(f, x, (key) => x.has[x.numbers.get(key) ?? -1]);
        if (f.kind === KEYED) this.order(f, x);
        return x;
      default: return this.whole(f, x);
    }
  }

  /** Returns which fields of a struct changed. @param {Form | Struct} f */
  set(f) {
    const all = [];
    for (let i = 0; i < f.fields.length; i += 8) {
      for (let bits = this.byte(), j = i; bits > 0; bits >>= 1, j++) if (bits & 1) all.push(j);
    }
    return all.length === 0 || all[all.length - 1] < f.fields.length ? all : fail();
  }

  /** @param {Struct} x @param {number[]} set */
  fields(x, set) {
    const { bytes } = this, { fields, has, shown } = x;
    let { at } = this;
    x.changedIn = taken;
    for (let i = 0; i < set.length; i++) {
      const j = set[i], f = fields[j], low = bytes[at], high = bytes[at + 1];
      if (f.kind === NUMBER && (low < 0x80 || high < 0x80)) { // most deltas take one or two bytes
        const n = low < 0x80 ? low : low & 0x7f | high << 7;
        at += low < 0x80 ? 1 : 2;
        shown[f.name] = (has[j] += n >>> 1 ^ -(n & 1)) / f.per;
      } else {
        this.at = at;
        shown[f.name] = show(f, has[j] = this.change(f, has[j]));
        at = this.at;
      }
    }
    this.at = at;
  }

  /** @param {Uint8Array} was */
  runs(was) {
    const n = this.uint();
    if (n > was.length + this.bytes.length) fail();
    const is = new Uint8Array(n);
    is.set(was.subarray(0, n));
    for (let at = 0; ;) {
      at += this.uint();
      const run = this.take();
      if (run.length === 0) return is;
      if (at + run.length > n) fail();
      is.set(run, at);
      at += run.length;
    }
  }

  /**
   * Reads a splice, and returns the resulting list.
   * @template T @param {T[]} was @param {number} from @param {(gone: T[]) => (had?: T) => T} reader
   */
  cut(was, from, reader) {
    const gone = this.count(was.length - from), readRow = reader(was.slice(from, from + gone)), rows = [];
    for (let i = 0, n = this.count(MAX_ROWS); i < n; i++) rows.push(readRow(i < gone ? was[from + i] : undefined));
    return gone + rows.length > 0 ? was.slice(0, from).concat(rows, was.slice(from + gone)) : was;
  }

  /** @param {Form} f @param {Rows} x */
  list(f, x) {
    const of = /** @type {Form} */ (f.of), from = this.count(x.has.length + 1);
    if (from > 0) x.has = this.cut(x.has, from - 1, (gone) => this.places(f, gone));
    if (from > 0 && f.key) x.index();
    const changed = this.heads(f, x, undefined);
    if (from > 0 || changed && of.kind !== STRUCT) x.replace(x.has.map((row) => show(of, row)));
  }

  /** @param {Form} f @param {Rows} x */
  order(f, x) {
    this.spliceOrder(x);
    x.replace(x.order.map((i) => (x.has[i] ?? fail()).shown));
  }

  /** @param {Rows} x */
  spliceOrder(x) { x.order = this.cut(x.order, this.count(x.order.length), () => () => this.uint()); }

  /** Reads and applies a move in a list without keys. Its objects stay where they are. @param {any[]} rows */
  move(rows) {
    const n = this.count(rows.length), from = this.count(rows.length - n), to = this.count(rows.length - n);
    for (let k = 0; k < n; k++) {
      const i = to > from ? n - 1 - k : k;
      rows[to + i] = assign(rows[to + i], rows[from + i]);
    }
  }

  /**
   * Reads and applies the changes of rows, and reports whether there were any.
   * @param {Form} f @param {Rows} x @param {((key: any) => any) | undefined} had returns the previous row of a key
   */
  heads(f, x, had) {
    const of = /** @type {Form} */ (f.of);
    /** @type {number[] | undefined} */
    let set;
    const gone = new Map(); // a key may be removed and added again
    x.changedIn = taken;
    for (let i = -1, moved = false; ;) {
      const head = this.uint();
      if (head === 0) return i >= 0 || moved;
      if (head === MOVE && f.kind !== MAP) {
        if (f.kind === LIST) this.move(x.has);
        else this.spliceOrder(x);
        moved = true;
        continue;
      }
      i += Math.floor(head / 4);
      const what = head % 4;
      if (head < 4 || i > 2 * MAX_ROWS) fail();
      if (x.has[i] !== undefined && (what === GONE || what === NEW)) gone.set(x.keys[i], x.has[i]);
      if (what === NEW && had) {
        this.newRow(f, x, i, (key) => had(key) ?? gone.get(key));
        continue;
      }
      const row = x.has[i];
      if (row === undefined || what === NEW || what === GONE && !had || what === AGAIN && !set) fail();
      if (what === GONE) {
        leave(f, x, i);
      } else if (of.kind === STRUCT) {
        if (what === CHANGED) set = this.set(of);
        this.fields(row, /** @type {number[]} */ (set));
      } else {
        x.has[i] = this.change(of, row);
        if (f.kind === MAP) x.shown.set(x.keys[i], show(of, x.has[i]));
      }
    }
  }

  /** @param {Form} f @param {Rows} x @param {number} i @param {(key: any) => any} had */
  newRow(f, x, i, had) {
    const of = /** @type {Form} */ (f.of), form = /** @type {Form} */ (f.key);
    if (x.has[i] !== undefined) leave(f, x, i);
    let key, row;
    if (f.kind === MAP) {
      key = show(form, this.whole(form, undefined));
      row = this.whole(of, had(key));
      x.shown.set(key, show(of, row));
    } else {
      const at = this.at, found = of.fields.indexOf(/** @type {Field} */ (form));
      row = this.whole(of, undefined);
      key = row.has[found];
      const old = had(key);
      if (old) { // the row exists: decode it again, into its objects
        this.at = at;
        row = this.whole(of, old);
      }
    }
    x.has[i] = row;
    x.keys[i] = key;
    x.numbers.set(key, i);
  }
}

/** Returns a copy of a value without lists or maps, which reuses the objects of another. @param {any} had @param {any} source @returns {any} */
function assign(had, source) {
  if (!(source instanceof Struct)) return source instanceof Rows ? fail() : source;
  const x = had instanceof Struct ? had : new Struct({}), { fields } = source;
  x.changedIn = taken;
  x.fields = fields;
  for (let i = 0; i < fields.length; i++) {
    const value = assign(x.has[i], source.has[i]);
    if (!Object.is(value, x.has[i])) x.shown[fields[i].name] = show(fields[i], x.has[i] = value);
  }
  return x;
}

/** Removes a row. Its key stays if it now belongs to another row. @param {Form} f @param {Rows} x @param {number} i */
function leave(f, x, i) {
  const key = x.keys[i];
  if (x.numbers.get(key) === i) {
    x.numbers.delete(key);
    if (f.kind === MAP) x.shown.delete(key);
  }
  delete x.has[i];
  delete x.keys[i];
}

/** Empties a list or map that has become null. @param {Rows} x */
function vacate(x) {
  x.end();
  return Object.assign(x, { absent: true, has: [], keys: [], numbers: new Map(), order: [] });
}

/** Returns what the game sees of a value. @param {Form} f @param {any} x @returns {any} */
function show(f, x) {
  switch (f.kind) {
    case NUMBER: return x / f.per;
    case BYTES: {
      const bytes = x.slice();
      sharedBytes.add(bytes);
      return bytes;
    }
    case OPTIONAL: return x === null || x.absent ? null : show(/** @type {Form} */ (f.of), x);
    case STRUCT: case LIST: case KEYED: case MAP: return x.shown;
    default: return x;
  }
}

/**
 * A room's state as one member sees it. `shown`, its maps and their rows keep their identity, even across full states.
 * Primitive values and lists are replaced.
 */
export class SharedState {
  /** @type {Record<string, any>} */
  shown = {};
  /** @type {Struct[]} the public part, and the member's private part */
  #parts = [];
  #broken = false;
  /** @type {Field[]} of both parts; each full state replaces the array */
  fields = [];

  /**
   * Applies a full state or a delta.
   * @param {Uint8Array} state
   * @throws {RangeError} if it is invalid; then only a full state is accepted
   */
  take(state) {
    const r = new Reader(state), broken = this.#broken;
    this.#broken = true;
    taken += 1;
    for (const part of this.#parts) part.changedIn = taken; // both have their fields in one object
    for (let hasPrivate = false; r.at < state.length;) {
      const flags = r.byte(), which = flags >> 1, had = this.#parts[which];
      if (flags > 3) fail();
      if (flags & 1) {
        const form = r.form();
        if (form.kind !== STRUCT) fail();
        if (which === 0 && !hasPrivate && this.#parts[1]) { // the private part is gone
          r.struct({ ...form, fields: [] }, this.#parts[1]);
          this.#parts.pop();
        }
        this.#parts[which] = r.struct(form, had ?? new Struct(this.shown));
        setSource(this.shown, this.#parts[0] ?? this.#parts[1]);
        this.#showAgain(1 - which);
        this.fields = this.#parts.flatMap((part) => part.fields);
        hasPrivate = which === 1;
      } else {
        if (broken || !had) fail();
        r.fields(had, r.set(had));
      }
    }
    this.#broken = false;
  }

  /** Exposes a part's fields again, because one may have moved from the other part. @param {number} which */
  #showAgain(which) {
    const part = this.#parts[which];
    part?.fields.forEach((f, i) => { this.shown[f.name] = show(f, part.has[i]); });
  }
}
