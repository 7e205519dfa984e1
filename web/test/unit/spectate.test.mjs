import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SharedState } from '../../client/shared-state.js';
import { harness, storage } from './gateway.mjs';
import { map, number, Shown, struct } from './states.mjs';

async function watching(options) {
  const h = await harness();
  h.socket.up();
  return { h, room: await h.join({}, { mode: 'spectate', ...options }) };
}

test('a spectator joins with its own mode, and can only leave', async () => {
  const { h, room } = await watching();
  assert.equal(h.socket.last('join').mode, 4);
  assert.throws(() => room.send('x'), { reason: 'unauthorized' });
  await assert.rejects(room.request('x'), { reason: 'unauthorized' });
  room.leave();
  assert.equal(h.socket.last('leave').n, 1);
});

test('a saved membership does not turn a spectator into a player', async () => {
  const persist = storage();
  await (await harness()).join({}, { persist });
  const { h } = await watching({ persist });
  assert.equal(h.socket.last('resume'), undefined);
  assert.equal(persist.size(), 2);
});

test('a catch-up may be a whole state followed by deltas', () => {
  const host = new Shown(struct({ crabs: map(number(), struct({ x: number() })) })), state = new SharedState();
  const crabs = (...rows) => ({ crabs: new Map(rows.map(([key, x]) => [key, { x }])) });
  state.take(Uint8Array.from([...host.whole(crabs([1, 1], [2, 2])), ...host.changes(crabs([1, 5], [2, 2])), ...host.changes(crabs([1, 6], [3, 3]))]));
  assert.deepEqual([...state.shown.crabs].map(([key, { x }]) => [key, x]), [[1, 6], [3, 3]]);
});
