// Compares the form of a room's state with the game's generated types, as docs/reference/state-format.md specifies.
import { BOOL, BYTES, FLOAT, KEYED, LIST, MAP, NUMBER, OPTIONAL, SINGLE, STRUCT, TEXT } from './shared-state.js';

/**
 * @typedef {import('./shared-state.js').Form} Form
 * @typedef {import('./shared-state.js').Field} Field
 * @typedef {any} Shape a key of PRIMITIVES, [row] for a list, [row, key] for a map, or an object of fields
 */

/** @type {Record<string, number[]>} */
const PRIMITIVES = { boolean: [BOOL], number: [NUMBER, FLOAT, SINGLE], text: [TEXT], bytes: [BYTES] };

/** Returns the paths of the fields that a state lacks or has with another type, sorted. @param {Shape} shape @param {Field[]} fields */
export function mismatches(shape, fields) {
  const blank = fields.every((f) => f.kind === OPTIONAL && f.of?.kind === BOOL);
  return blank ? [] : inFields(shape, fields, '').sort();
}

/** @param {Shape} shape @param {Field[]} fields @param {string} prefix @returns {string[]} */
const inFields = (shape, fields, prefix) =>
  Object.keys(shape).flatMap((name) => inValue(shape[name], fields.find((f) => f.name === name), prefix + name));

/** @param {Shape} shape @param {Form | undefined} form @param {string} path @returns {string[]} */
function inValue(shape, form, path) {
  if (!form) return [path];
  if (form.kind === OPTIONAL) return inValue(shape, form.of, path);
  if (typeof shape === 'string') return PRIMITIVES[shape]?.includes(form.kind) || (shape === 'number' && form.wide) ? [] : [path];
  if (!Array.isArray(shape)) return form.kind === STRUCT ? inFields(shape, form.fields, `${path}.`) : [path];
  const [row, key] = shape;
  const fits = key ? form.kind === MAP && inValue(key, form.key, path).length === 0 : form.kind === LIST || form.kind === KEYED;
  return fits ? inValue(row, form.of, path) : [path];
}
