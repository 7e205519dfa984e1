// Writes states as a room's host does, in the format of internal/base/state/statesync.
import { TextEncoder } from 'node:util';

const GONE = 0, CHANGED = 1, NEW = 3;
const utf8 = new TextEncoder();

// Forms, with the marks of a field: 1 smooth, 2 applied, 4 key.
export const number = (per = 1, marks = 0) => ({ kind: 2, per, marks });
export const text = (marks = 0) => ({ kind: 5, marks });
export const optional = (of) => ({ kind: 7, of, marks: 0 });
export const struct = (fields) => ({ kind: 8, fields: Object.entries(fields), marks: 0 });
export const list = (of) => ({ kind: 9, of, marks: 0 });
export const keyed = (of) => ({ kind: 10, of, marks: 0 });
export const map = (key, of) => ({ kind: 11, key, of, marks: 0 });

export class Out {
  bytes = [];
  changed = false;
  uint(n) {
    for (; n >= 0x80; n = Math.floor(n / 0x80)) this.bytes.push(n % 0x80 + 0x80);
    this.bytes.push(n);
  }
  int(n) { this.uint(n < 0 ? -2 * n - 1 : 2 * n); }
  text(s) { const b = utf8.encode(s); this.uint(b.length); this.bytes.push(...b); }
  add(other) { for (const b of other.bytes) this.bytes.push(b); }
}

function form(out, f) {
  out.bytes.push(f.kind);
  if (f.kind === 2) out.uint(f.per);
  if (f.kind === 11) form(out, f.key);
  if (f.of) form(out, f.of);
  if (f.kind !== 8) return;
  out.uint(f.fields.length);
  for (const [name, field] of f.fields) {
    out.text(name);
    out.bytes.push(field.marks);
    form(out, field);
  }
}

const keyName = (f) => f.of.fields.find(([, x]) => x.marks & 4)[0];
const rowsOf = (f, v) => (f.kind === 11 ? v : new Map(v.map((row) => [row[keyName(f)], row])));

// Writes a value, and returns what clients have of it then.
function whole(out, f, v) {
  if (f.kind === 2) { const n = Math.round(v * f.per); out.int(n); return n; }
  if (f.kind === 5) { out.text(v); return v; }
  if (f.kind === 7) { out.uint(v === null ? 0 : 1); return v === null ? null : whole(out, f.of, v); }
  if (f.kind === 8) return f.fields.map(([name, field]) => whole(out, field, v[name]));
  if (f.kind === 9) { out.uint(v.length); return v.map((row) => whole(out, f.of, row)); }
  return table(out, f, { keys: [], rows: [], order: [] }, v);
}

// Writes what became of a value, and returns what clients have of it then. Sets out.changed if anything did.
function change(out, f, had, v) {
  if (f.kind === 8) return fields(out, f, had, v);
  if (f.kind >= 10) return table(out, f, had, v);
  if (f.kind === 9) { out.uint(1); out.uint(had.length); } // all rows go, and all come
  const is = whole(out, f, v);
  if (f.kind === 9) out.uint(0);
  out.changed = JSON.stringify(is) !== JSON.stringify(had);
  if (f.kind === 2) { out.bytes = []; out.int(is - had); }
  return is;
}

function fields(out, f, had, v) {
  const set = new Array(Math.ceil(f.fields.length / 8)).fill(0), changes = new Out();
  const is = f.fields.map(([name, field], i) => {
    const one = new Out(), now = change(one, field, had[i], v[name]);
    if (one.changed) { set[i >> 3] |= 1 << (i & 7); changes.add(one); }
    return now;
  });
  out.bytes.push(...set);
  out.add(changes);
  out.changed = set.some((b) => b > 0);
  return is;
}

function table(out, f, { keys, rows, order }, v) {
  const is = rowsOf(f, v), come = [...is.keys()].filter((key) => !keys.includes(key));
  let last = -1;
  const head = (i, what) => { out.uint(4 * (i - last) + what); last = i; out.changed = true; };
  for (let i = 0; i < keys.length || come.length > 0; i++) {
    if (keys[i] !== undefined && is.has(keys[i])) {
      const one = new Out();
      rows[i] = change(one, f.of, rows[i], is.get(keys[i]));
      if (one.changed) { head(i, CHANGED); out.add(one); }
    } else if (come.length > 0) {
      keys[i] = come.shift();
      head(i, NEW);
      if (f.kind === 11) whole(out, f.key, keys[i]);
      rows[i] = whole(out, f.of, is.get(keys[i]));
    } else if (keys[i] !== undefined) {
      keys[i] = rows[i] = undefined;
      head(i, GONE);
    }
  }
  out.uint(0);
  if (f.kind === 11) return { keys, rows };
  const now = [...is.keys()].map((key) => keys.indexOf(key)), same = now.join() === order.join();
  for (const n of same ? [0, 0, 0] : [0, order.length, now.length, ...now]) out.uint(n);
  out.changed ||= !same;
  return { keys, rows, order: now };
}

/** A host's side of what one member sees: what all see, and what it alone does. */
export class Shown {
  constructor(all, own) { this.forms = [all, own]; this.had = []; }

  /** A whole state. */
  whole(all, own) {
    const out = new Out();
    for (const which of [1, 0]) {
      const f = this.forms[which];
      if (!f) continue;
      out.bytes.push(1 + 2 * which);
      form(out, f);
      this.had[which] = whole(out, f, which ? own : all);
    }
    return Uint8Array.from(out.bytes);
  }

  /** What has changed since the last one. */
  changes(all, own) {
    const out = new Out();
    for (const which of [1, 0]) {
      if (!this.forms[which]) continue;
      const one = new Out();
      this.had[which] = change(one, this.forms[which], this.had[which], which ? own : all);
      if (!one.changed) continue;
      out.bytes.push(2 * which);
      out.add(one);
    }
    return Uint8Array.from(out.bytes);
  }
}
