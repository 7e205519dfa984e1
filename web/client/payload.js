import { encodeText } from './utf8.js';

const HINTS = new Map([['Blob', 'its bytes: await blob.arrayBuffer()'], ['File', 'its bytes: await file.arrayBuffer()'], ['Promise', 'its result: await it']]);

/**
 * Encodes a value into a new buffer: bytes unchanged, strings as UTF-8, everything else as JSON. Throws a TypeError
 * that names anything that JSON would silently drop, or turn into null. A BigInt beyond 2^53 becomes a decimal string,
 * which rooms read as an integer.
 * @param {any} data
 * @returns {Uint8Array}
 */
export function payloadOf(data) {
  if (typeof data === 'string') return encodeText(data);
  if (ArrayBuffer.isView(data)) return new Uint8Array(data.buffer, data.byteOffset, data.byteLength).slice();
  if (isBytes(data)) return new Uint8Array(data).slice();
  const text = JSON.stringify(data, (key, value) => {
    if (typeof value === 'bigint' && key !== '') return Number.isSafeInteger(Number(value)) ? Number(value) : String(value);
    if (ArrayBuffer.isView(value) && className(value) === 'Uint8Array') return [.../** @type {Uint8Array} */ (value)]; // as read from the shared state
    if (typeof value === 'bigint' || typeof value === 'number' && !Number.isFinite(value) || isLost(value)) throw unsendable(value, key);
    return value;
  });
  if (text === undefined) throw unsendable(data);
  return encodeText(text);
}

/** @param {any} data */
export const isBytes = (data) => ArrayBuffer.isView(data) || /^(Shared)?ArrayBuffer$/.test(className(data)); // from any realm

/** @param {any} value */
const className = (value) => Object.prototype.toString.call(value).slice(8, -1);

/**
 * Reports whether JSON would turn a value with content into {}, as it does with a Map, a Blob or a Promise.
 * @param {any} value
 */
function isLost(value) {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value) && 'length' in value) return false;
  if (/^(Object|Array|Number|String|Boolean)$/.test(className(value))) return false;
  return Object.keys(value).every((key) => key === 'isTrusted'); // all that JSON sees of an event
}

/** @param {any} value @param {string} [key] */
function unsendable(value, key) {
  const what = typeof value === 'object' ? className(value) : typeof value;
  const name = value === undefined || typeof value === 'number' ? String(value) : `${/^[aeiou]/i.test(what) ? 'an' : 'a'} ${what}`;
  return new TypeError(`${name} can't be sent${key ? ` (${key})` : ''}: want ${HINTS.get(what) ?? 'bytes, text, or a JSON value'}`);
}
