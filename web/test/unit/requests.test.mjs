import assert from 'node:assert/strict';
import { test } from 'node:test';
import { harness, say, settle } from './gateway.mjs';

/** Notes what becomes of a promise. */
const outcome = (promise) => {
  const seen = [];
  promise.then((a) => seen.push(a.json), (err) => seen.push(`${err.reason}: ${err.text}`));
  return seen;
};

test('a request is an input that gets the answer with its number', async () => {
  const h = await harness(), room = await h.join();
  room.send('a');
  const first = outcome(room.request({ buy: 'oar' })), second = outcome(room.request('sell'));
  assert.deepEqual(h.socket.all('request').map(({ n, answered, payload }) => [n, answered, payload]), [[2, 1, '{"buy":"oar"}'], [3, 1, 'sell']]);
  h.socket.deliver(say.answer(3, 111, 'not your turn'), say.answer(2, 0, '{"gold":3}'), say.answer(2, 0, '{"gold":2}'));
  await settle();
  assert.deepEqual([first, second], [[{ gold: 3 }], ['refused: not your turn']]);
  room.request('more').catch(() => {});
  assert.equal(h.socket.last('request').answered, 3);
  await assert.rejects(room.request(new Map()), TypeError);
  await assert.rejects(room.request('x'.repeat(16_377)), RangeError);
});

test('after a break the room is asked again for answers that are missing', async () => {
  const h = await harness(), room = await h.join();
  const had = outcome(room.request('had')), lost = outcome(room.request('lost')), late = outcome(room.request('late'));
  h.socket.deliver(say.ack(2, 2));
  h.socket.die();
  await h.clock.pass(1_000);
  h.socket.up();
  h.socket.deliver(say.joined({ ref: h.socket.last('resume').ref, how: 'rewound', applied: 2, durable: 2, epoch: 1001 }));
  assert.deepEqual(h.socket.all('request').map(({ n, payload }) => [n, payload]), [[1, 'had'], [2, 'lost'], [3, 'late']]);
  h.socket.deliver(say.answer(1, 0, '1'), say.answer(2, 401, 'gone'), say.answer(3, 0, '3'));
  await settle();
  assert.deepEqual([had, lost, late], [[1], ['answer_lost: gone'], [3]]);
  assert.equal(h.socket.all('skip').length, 0);
});

test('an answer waits for the state that goes with it', async () => {
  const h = await harness(), room = await h.join();
  const asked = outcome(room.request('x'));
  h.socket.deliver(say.attached({ how: 'resumed', epoch: 1001, applied: 1, shares: true }), say.answer(1, 0, '1'));
  await settle();
  assert.deepEqual(asked, []);
  h.socket.deliver(say.state(6, 50, Uint8Array.of(1, 8, 0)));
  await settle();
  assert.deepEqual(asked, [1]);
});

test('a request is rejected when no answer can come', async () => {
  const h = await harness(), room = await h.join({}, { limits: { maxCount: 2 } });
  h.socket.die();
  const dropped = outcome(room.request('a')), kept = outcome(room.request('b'));
  room.send('c');
  await h.clock.pass(1_000);
  h.socket.up();
  h.socket.deliver(say.joined({ ref: h.socket.last('resume').ref, how: 'resumed' }), say.skipped(1, 1));
  await settle();
  assert.deepEqual([dropped, kept], [['answer_lost: the input buffer overflowed and the request was dropped'], []]);
  h.socket.deliver(say.left(302, 'over'));
  await settle();
  assert.deepEqual(kept, ['room_closed: over']);
  await assert.rejects(room.request('d'), { reason: 'left' });
});

test('of inputs that steer only the newest are kept, each in its place', async () => {
  const h = await harness(), room = await h.join();
  const steer = (way) => room.send(way, { latest: 'way' });
  assert.deepEqual([steer('n'), steer('e'), room.kept], [1, 2, 1]); // sent: the next has a number of its own
  h.socket.die();
  for (let i = 0; i < 500; i++) assert.equal(steer(`w${i}`), 3);
  room.send('aim', { latest: 'aim' });
  assert.equal(steer('s'), 3);
  room.send('shoot'); // to the south
  assert.deepEqual([steer('n'), steer('e'), room.kept], [6, 6, 4]);
  await h.clock.pass(1_000);
  h.socket.up();
  h.socket.deliver(say.joined({ ref: h.socket.last('resume').ref, how: 'resumed' }), say.skipped(1, 2));
  assert.deepEqual(h.socket.sent.filter(({ is }) => is === 'input' || is === 'skip').map((f) => f.payload ?? `${f.from}-${f.to}`),
    ['1-2', 's', 'aim', 'shoot', 'e']);
  assert.deepEqual(h.events.of('skipped'), []);
});

test('an input that fits no route is reported on the console, unless the page listens', async (t) => {
  const warn = t.mock.method(console, 'warn', () => {});
  const h = await harness(), room = await h.join();
  h.socket.deliver(say.failed(1, 'unknown input type', 5, 101));
  assert.deepEqual([h.events.of('failed')[0].reason, warn.mock.callCount()], ['bad_request', 0]);
  room.listens = () => false;
  h.socket.deliver(say.failed(2, 'unknown input type', 5, 101), say.failed(3, 'not your turn', 5, 111));
  assert.deepEqual(warn.mock.calls.map((c) => c.arguments[0]), [`limpet: ${room.id}: unknown input type`]);
});
