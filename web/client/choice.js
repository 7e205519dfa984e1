// A seat comes back only to the same join. So a stored membership has digests of what its join has chosen.
import { toBytes } from './codec.js';

/** @typedef {{data: number, settings?: number}} Choice */

/** FNV-1a. @param {unknown} value */
const digest = (value) => toBytes(value).reduce((/** @type {number} */ sum, /** @type {number} */ b) => Math.imul(sum ^ b, 0x01000193), 0x811c9dc5);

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
