import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { columnsOf, readableTime } from '../../console/lists.js';
import { plot, pointsOf, steps } from '../../console/plot.js';
import { entryOf } from '../../console/runbook.js';
import { bytes, inThisZone, quoted, time } from '../../console/text.js';

test('the console finds an entry of the runbook, and that alone', () => {
  const book = readFileSync(new URL('../../../docs/operations/runbook.md', import.meta.url), 'utf8');
  const names = [...book.matchAll(/^### (.+)$/gm)].map((m) => m[1]);
  assert.ok(names.length > 20);
  for (const name of names) {
    const entry = entryOf(book, name);
    assert.ok(entry && entry.length > 40 && !/^#/m.test(entry), `${name}: ${entry}`);
  }
  assert.equal(entryOf(book, 'LimpetNo'), undefined);
});

test('the console writes amounts as people say them', () => {
  assert.deepEqual([0, 999, 5230, 123_456_789].map(bytes), ['0 B', '999 B', '5.1 KiB', '118 MiB']);
  assert.deepEqual([null, 0.25, 3, 90, 3000, 90_000, 400_000].map(time), ['–', '0.3 s', '3 s', '90 s', '50 min', '25 h', '5 d']);
});

test('a list of structs is a table, unless that would be too wide', () => {
  assert.deepEqual(columnsOf([{ a: 1, b: { c: 2 } }, { a: 1, b: null, d: [] }]), [['a'], ['b', 'c'], ['b'], ['d']]);
  for (const rows of [[], [{}], [1], [{ a: 1 }, null], [[1]], [{ a: Array(11).fill(0) }]]) assert.equal(columnsOf(rows), null);
});

test('a stored time is readable, and other text is left alone', () => {
  const utc = new Date(2030, 0, 2, 3, 4, 5).toISOString();
  for (const text of [utc, utc.replace('.000Z', '.123456789+00:00[Europe/London]')]) assert.equal(readableTime(text), 'Jan 2, 2030 03:04:05');
  for (const value of ['0001-01-01T00:00:00Z', '2030-13-02T03:04:05Z', `${utc} or so`, '2030', 2030, null]) assert.equal(readableTime(value), '');
});

test('a name can neither hide nor turn around what stands beside it', () => {
  assert.equal(quoted('a\u202eb\u0000'), '\u2068a\\u{202e}b\\u{0}\u2069');
  assert.equal(quoted('شكرا'), '\u2068شكرا\u2069');
});

test('a chart has gaps where samples are missing, and dashes where nodes are', () => {
  const points = pointsOf({ start: new Date(0).toISOString(), step: 10 }, { values: [0, 20, 20, 0, null, 20], nodes: [1, 2, 2, 2, 0, 2], of: 2 });
  const { line, partial, area, peak } = plot(points, { from: 0, until: 50_000, gap: 10_000 });
  assert.deepEqual({ line, partial, peak }, { partial: 'M0,100L0,100L200,5', line: 'M200,5L400,5L600,100M1000,5L1000,5', peak: 20 });
  assert.equal(area.split('Z').length, 3);
  assert.doesNotMatch(JSON.stringify(plot([{ time: 5, value: 0 }], { from: 5, until: 5, gap: 1 })), /NaN|null/);
});

test('a value that is recorded when it changes holds until then', () => {
  const { line } = plot(steps([{ time: 0, value: 0 }, { time: 10, value: 600 }]), { from: 0, until: 10, gap: Infinity });
  assert.equal(line, 'M0,100L0,100L1000,100L1000,5');
});

test('a typed time gets the offset of the browser, unless it needs none', () => {
  for (const text of ['09:20', 'Jan 2 09:17:18', '2027-01-02']) assert.match(inThisZone(text).slice(text.length), /^ [+-]\d{4}$/);
  for (const text of ['10m', '5 min', 'Jan 2 09:17:18 UTC', '09:20+09:00']) assert.equal(inThisZone(text), text);
});
