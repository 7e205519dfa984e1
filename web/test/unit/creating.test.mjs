import assert from 'node:assert/strict';
import { test } from 'node:test';
import { harness, say, storage } from './gateway.mjs';

test('a created room is saved under its name, and another creation does not resume it', async () => {
  const persist = storage(), h = await harness();
  h.socket.up();
  const creating = h.client.create('arena', { seats: 8 }, { persist, data: 'hi' });
  h.socket.deliver(say.joined({ ref: h.socket.last('join').ref, token: 'mine' }));
  await creating;
  const reloaded = await harness();
  await reloaded.join({}, { persist });
  assert.equal(reloaded.socket.last('resume').token, 'mine');
  reloaded.client.create('arena', { seats: 8 }, { persist });
  assert.notDeepEqual(reloaded.socket.last('settings').id, h.socket.last('settings').id);
});

/** Sends inputs for five seconds over a line with a round trip of 100 ms. Returns the most that waited without a warning. */
async function draw(t, hz, size) {
  const warn = t.mock.method(console, 'warn', () => {}), h = await harness();
  const pong = ({ echo }) => h.clock.env.setTimeout(() => h.socket.deliver(say.pong(echo)), 100);
  let arrived = 0, behind = 0;
  h.socket.tap = (f) => { if (f.is === 'ping') pong(f); else if (f.is === 'input') arrived = f.n; };
  h.socket.up({ frameRate: 600, byteRate: 64 << 10 });
  const room = await h.join();
  for (let n = 1; n < 5 * hz; n++) {
    room.send('x'.repeat(size));
    if (warn.mock.callCount() === 0) behind = Math.max(behind, n - arrived);
    if (n % 10 === 0) await h.clock.pass(10_000 / hz);
  }
  return { behind, warnings: warn.mock.callCount() };
}

test('an input per pointer event does not wait', async (t) => assert.deepEqual(await draw(t, 240, 200), { behind: 0, warnings: 0 }));
test('too many inputs are reported with the first that waits', async (t) => assert.deepEqual(await draw(t, 1000, 10), { behind: 0, warnings: 1 }));
test('so are too many bytes', async (t) => assert.deepEqual(await draw(t, 240, 1000), { behind: 0, warnings: 1 }));

test('ten seconds of pointer events are kept until they are durable', async () => {
  const room = await (await harness()).join();
  room.on('throttled', () => {});
  for (let n = 0; n < 2400; n++) room.send('x');
  assert.equal(room.kept, 2400);
});
