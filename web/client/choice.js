// A seat comes back only to the same join. So a stored membership has digests of what its join has chosen.
import { fromBytes, toBytes } from './codec.js';

/** @typedef {{data: number, settings?: number}} Choice */

/** @param {string} _key @param {any} value */
const sortKeys = (_key, value) => (value?.constructor === Object ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1))) : value);

/** Returns the bytes of a value. In a JSON object, the order of the keys does not count. @param {unknown} value */
function canonical(value) {
  const bytes = toBytes(value);
  try {
    return bytes[0] === '{'.charCodeAt(0) ? toBytes(JSON.parse(fromBytes(bytes), sortKeys)) : bytes;
  } catch {
    return bytes; // they are not JSON
  }
}

/** FNV-1a. @param {unknown} value */
const digest = (value) => canonical(value).reduce((/** @type {number} */ sum, /** @type {number} */ b) => Math.imul(sum ^ b, 0x01000193), 0x811c9dc5);

/** @param {unknown} data @param {unknown} settings undefined unless the join creates a room @returns {Choice} */
export const choiceOf = (data, settings) => ({ data: digest(data), settings: settings === undefined ? undefined : digest(settings) });

/**
 * Reports whether a stored membership is that of a join. One without settings accepts those that the room has.
 * @param {{choice?: Choice, data: Uint8Array, leaving?: boolean}} saved @param {Choice} choice
 */
export function isSameJoin(saved, choice) {
  const stored = saved.choice ?? { ...choice, data: digest(saved.data) }; // 0.14.0 has stored only the data
  return !saved.leaving && stored.data === choice.data && (choice.settings === undefined || stored.settings === choice.settings);
}
