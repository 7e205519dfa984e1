import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { hex, unhex } from '../../client/persist.js';
import { SharedState } from '../../client/shared-state.js';
import { keyed, map, number, Shown, struct, text } from './states.mjs';

const golden = JSON.parse(readFileSync(new URL('../../../internal/base/state/statesync/testdata/states.json', import.meta.url), 'utf8'));

const byKey = ([a], [b]) => (a < b ? -1 : 1);

// The state as it stands in the examples.
function plain(x) {
  if (x instanceof Map) return { map: [...x].map(([k, v]) => [k, plain(v)]).sort(byKey) };
  if (x instanceof Uint8Array) return { bytes: hex(x) };
  if (typeof x === 'number' && !Number.isFinite(x)) return { number: String(x) };
  if (Array.isArray(x)) return x.map(plain);
  if (x === null || typeof x !== 'object') return x;
  return Object.fromEntries(Object.entries(x).map(([k, v]) => [k, plain(v)]));
}

for (const { name, steps } of golden) {
  test(`golden states: ${name}`, () => {
    const s = new SharedState();
    for (const { bytes, state } of steps) {
      s.take(unhex(bytes));
      assert.deepEqual(plain(s.shown), state, bytes);
    }
  });
}

test('rows that move take the contents of others, in place', () => {
  const s = new SharedState(), [first, scrolled] = golden.find((x) => x.name === 'rows that move').steps;
  s.take(unhex(first.bytes));
  const line = s.shown.lines[1], entry = s.shown.keyed[2];
  s.take(unhex(scrolled.bytes));
  assert.equal(s.shown.lines[1], line);
  assert.equal(line.text, 'l3');
  assert.equal(s.shown.keyed[0], entry);
});

// The states of one example: the first one is whole.
const states = (name) => golden.find((x) => x.name === name).steps.map((s) => unhex(s.bytes));

test('what is still there stays the same object, also when all comes anew', () => {
  const s = new SharedState(), [whole, come, ...rest] = states('rows with keys');
  s.take(whole);
  s.take(come);
  const { shown } = s, { seats } = shown;
  s.take(whole);
  assert.equal(seats.size, 0, 'what is gone is gone');
  s.take(come);
  const again = [seats.get('ann'), shown.queue];
  for (const state of rest) s.take(state);
  assert.equal(s.shown, shown);
  assert.equal(shown.seats, seats);
  assert.equal(seats.get('ann'), again[0]);
  assert.equal(shown.queue.find((row) => row.id === 'ann'), again[1][0]);
  assert.equal({}.x, undefined, 'a row called __proto__ is a row');

  const near = new SharedState(), [all, moved] = states('what a member alone sees');
  near.take(all);
  const { crabs } = near.shown, crab = crabs.get(1), { hand } = near.shown;
  near.take(all);
  assert.equal(near.shown.crabs, crabs);
  assert.equal(crabs.get(1), crab);
  assert.equal(near.shown.hand, hand, 'the same cards are the same list');
  near.take(moved);
  assert.notEqual(near.shown.hand, hand, 'another hand is another list');
  assert.deepEqual(hand, ['ace']);
});

test('a row that goes and comes again within a state is the same', () => {
  for (const form of [map(text(), struct({ id: text(4), x: number() })), keyed(struct({ id: text(4), x: number() }))]) {
    const s = new SharedState(), row = (x) => (form.kind === 11 ? ['ann', { id: 'ann', x }] : { id: 'ann', x });
    s.take(new Shown(struct({ rows: form })).whole({ rows: form.kind === 11 ? new Map([row(1)]) : [row(1)] }));
    const there = () => [...s.shown.rows.values()][0], ann = there(), key = form.kind === 11 ? [3, 97, 110, 110] : [];
    const order = form.kind === 11 ? [] : [0, 1, 1, 1]; // its number changes
    s.take(Uint8Array.of(0, 1, 4, 7, ...key, 3, 97, 110, 110, 4, 0, ...order)); // number 0 goes, 1 comes
    assert.equal(there(), ann);
    assert.equal(ann.x, 2);
  }
});

test('what the game writes into its state harms nobody', () => {
  const s = new SharedState(), [whole, first, ...rest] = states('lists, bytes and optional values');
  s.take(whole);
  s.shown.scores.fill(99);
  s.shown.blob.fill(99);
  s.take(first);
  assert.deepEqual(s.shown.scores, [1, 20, 3, 40]);
  s.shown.blob.fill(99);
  s.take(rest[0]);
  assert.deepEqual(plain(s.shown), golden.find((x) => x.name.startsWith('lists')).steps[2].state);
});

test('a wrong state is refused, and then only a whole one counts', () => {
  const [whole, first] = states('plain values');
  for (let n = 1; n < whole.length; n++) assert.throws(() => new SharedState().take(whole.subarray(0, n)), RangeError, `${n} bytes`);
  const s = new SharedState();
  assert.throws(() => s.take(first), RangeError);
  s.take(whole);
  assert.throws(() => s.take(first.subarray(0, 9)), RangeError);
  assert.throws(() => s.take(first), RangeError);
  s.take(whole);
  s.take(first);
  assert.equal(s.shown.step, 7);
});

test('a whole state without anything for the member alone leaves it nothing', () => {
  const s = new SharedState(), [plain] = states('plain values'), [alone] = states('what a member alone sees');
  s.take(alone);
  assert.deepEqual(Object.keys(s.shown).sort(), ['crabs', 'hand', 'turn']);
  const { crabs } = s.shown;
  s.take(plain);
  assert.equal(s.shown.hand, undefined);
  assert.equal(s.shown.playerId, '0');
  assert.equal('turn' in s.shown, false);
  assert.equal(crabs.size, 0, 'what is gone is gone for who still looks at it');
});
