// Values that do not fit their forms, and vectors. web/test/agreement.mjs checks generated types against Go.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { harness, say } from './gateway.mjs';
import { list, map, number, optional, Shown, struct, text } from './states.mjs';

/** Joins a room that shows a state. */
async function joined(form, state) {
  const h = await harness(), joining = h.client.join('arena', 'lobby');
  let host = new Shown(form);
  h.socket.up();
  h.socket.deliver(say.joined({ ref: h.socket.last('join').ref, shares: true }), say.state(6, h.clock.time, host.whole(state)));
  const room = await joining;
  await h.clock.pass(0);
  return {
    h, room,
    show: (next) => h.socket.deliver(say.state(0, h.clock.time, host.changes(next))),
    adapt: (other, next) => h.socket.deliver(say.state(2, h.clock.time, (host = new Shown(other)).whole(next))),
  };
}

test('a map that was omitted is the same Map when it is back', async () => {
  const players = map(number(), struct({ name: text() })), ann = new Map([[1, { name: 'ann' }]]), log = [];
  const { room, show, adapt } = await joined(struct({ players }), { players: ann });
  const held = room.shared.players;
  room.each(held, (p) => { log.push(`+${p.name}`); return () => log.push(`-${p.name}`); });
  adapt(struct({ players: optional(players) }), { players: null });
  assert.equal(room.shared.players, null);
  show({ players: ann });
  assert.equal(room.shared.players, held);
  assert.deepEqual(log, ['+ann', '-ann', '+ann']);
});

test('the error for a bad value waits for a listener, once', async () => {
  const { h, room } = await joined(struct({ n: number() }), { n: 1 }), heard = [];
  const error = (code) => say.error({ handle: 5, code, text: 'Table.N' });
  h.socket.deliver(error(114), error(101), error(114));
  room.on('error', (err) => heard.push(err.message));
  await h.clock.pass(1);
  assert.deepEqual(heard, ['bad_state: Table.N']);
});

test('the error for a dropped message waits for a listener, once', async () => {
  const { h, room } = await joined(struct({ n: number() }), { n: 1 }), heard = [];
  const error = say.error({ handle: 5, code: 107, text: 'dropped' });
  h.socket.deliver(error, error);
  room.on('error', (err) => heard.push(err.message));
  await h.clock.pass(1);
  assert.deepEqual(heard, ['too_big: dropped']);
});

test('an array that is tagged smooth glides', async () => {
  const { h, room, show } = await joined(struct({ ship: struct({ pos: { ...list(number()), marks: 8 } }) }), { ship: { pos: [0, 0] } });
  let drawn;
  for (let i = 1; i <= 20; i++) {
    await h.clock.pass(50);
    show({ ship: { pos: [10 * i, -10 * i] } });
    drawn = room.smooth(room.shared.ship).pos;
  }
  assert.ok(Array.isArray(drawn) && drawn.length === 2 && drawn[0] > 160 && drawn[0] < 200 && drawn[1] === -drawn[0], `${drawn}`);
  assert.deepEqual(room.shared.ship.pos, [200, -200]);
});
