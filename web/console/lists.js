// How a state's form lays out a list of structs as a table, and writes its times.

const MOST_COLUMNS = 10;

/** @param {unknown} value @returns {value is Record<string, unknown>} */
export const isGroup = (value) => typeof value === 'object' && value !== null;

/** @param {Record<string, unknown>} struct @returns {string[][]} the path of each value, also in nested structs */
const leaves = (struct) => Object.entries(struct).flatMap(([key, value]) => (
  isGroup(value) && Object.keys(value).length ? leaves(value).map((path) => [key, ...path]) : [[key]]));

/**
 * Returns the path of each column within a row, or null unless the rows are structs that fit in a table.
 * @param {unknown[]} rows @returns {string[][] | null}
 */
export function columnsOf(rows) {
  /** @type {Map<string, string[]>} */
  const columns = new Map();
  for (const row of rows) {
    if (!isGroup(row) || Array.isArray(row)) return null;
    for (const path of leaves(row)) columns.set(JSON.stringify(path), path);
    if (columns.size > MOST_COLUMNS) return null;
  }
  return columns.size ? [...columns.values()] : null;
}

/** Writes an exported time.Time in the browser's zone. Returns '' for any other value, and for the zero time. @param {unknown} value */
export function readableTime(value) {
  const text = typeof value === 'string' && /^([1-9]\d{3}-\d\d-\d\dT[\d:.]+(?:Z|[+-]\d\d:\d\d))(?:\[[\w/+-]+\])?$/.exec(value)?.[1];
  const at = new Date(text || NaN);
  return Number.isNaN(at.getTime()) ? '' : `${at.toLocaleDateString('en', { dateStyle: 'medium' })} ${at.toTimeString().slice(0, 8)}`;
}
