import assert from 'node:assert/strict';
import { test } from 'node:test';
import { harness, say } from './gateway.mjs';
import { number, Shown, struct } from './states.mjs';

const START = 1_700_000_000_000;

/** Joins a room whose ball has moved for a second, and is at the room's time. */
async function playing() {
  const h = await harness(), host = new Shown(struct({ ball: struct({ x: number(32, 1) }) }));
  h.socket.up();
  const joining = h.client.join('arena', 'lobby');
  h.socket.deliver(say.joined({ ref: h.socket.last('join').ref, shares: true }), say.state(6, START, host.whole({ ball: { x: 0 } })));
  const room = await joining;
  for (let x = 50; x <= 1_000; x += 50) {
    room.smooth(room.shared.ball);
    await h.clock.pass(50);
    h.socket.deliver(say.state(0, START + x, host.changes({ ball: { x } })));
  }
  return { h, room };
}

test('the view time is that of the last frame, and is resent unchanged', async () => {
  const { h, room } = await playing();
  const { x } = room.smooth(room.shared.ball);
  await h.clock.pass(10);
  room.send('shot', { viewTime: true });
  room.request('shot', { viewTime: true }).catch(() => {});
  room.send('step');
  const views = () => [...h.socket.all('input'), ...h.socket.all('request')].map((f) => f.view);
  const want = [START + Math.round(x), undefined, START + Math.round(x)];
  assert.ok(x < 1_000);
  assert.deepEqual(views(), want);
  await h.comeBack();
  h.socket.deliver(say.joined({ ref: h.socket.last('resume').ref, how: 'resumed' }));
  assert.deepEqual(views(), want);
});

test('it is the last state’s if states have stopped, or if the game does not interpolate', async () => {
  const { h, room } = await playing();
  room.smooth(room.shared.ball);
  await h.clock.pass(400);
  room.send('shot', { viewTime: true });
  room.smooth(room.shared.ball);
  room.send('shot', { viewTime: true });
  assert.deepEqual(h.socket.all('input').map((f) => f.view), [START + 1_000, START + 1_000]);
});

test('a game can name the time, and invalid ones throw', async () => {
  const { h, room } = await playing();
  room.send('shot', { viewTime: START + 0.4 });
  assert.equal(h.socket.last('input').view, START);
  for (const viewTime of [NaN, -1, Infinity, '5', null]) assert.throws(() => room.send('shot', { viewTime }), TypeError);
  assert.throws(() => room.send(new Uint8Array(16_384 - 8), { viewTime: true }), RangeError);
  assert.equal(room.nextInput, 2);
});

test('a probe is echoed', async () => {
  const { h } = await playing();
  h.socket.deliver(say.probe(77));
  assert.deepEqual(h.socket.last('echo'), { is: 'echo', handle: 5, nonce: 77 });
});
