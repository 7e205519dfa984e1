import assert from 'node:assert/strict';
import { test } from 'node:test';
import { frame, harness, say } from './gateway.mjs';

// A visible page in a room pings by itself, as paths.test.mjs checks.
const document = { visibilityState: 'hidden' };
Object.assign(globalThis, { document });
delete globalThis.localStorage; // Node's warns when a page reads it

/** A hidden page in a room in which nothing has happened for 30 s, behind a gateway that pings as the real one does. */
async function idle({ welcome, pongs = true, ...options } = {}) {
  const h = await harness(options), { socket, clock } = h;
  let heardAt = clock.time;
  h.alive = true;
  socket.tap = (f) => {
    heardAt = clock.time;
    if (f.is === 'ping' && h.alive) clock.env.setTimeout(() => socket.deliver(say.pong(f.echo)), h.rtt ?? 30);
  };
  socket.up(welcome);
  h.room = await h.join();
  /** Returns the number of the client's pings in so many seconds. */
  h.pings = async (seconds, eachSecond) => {
    const before = socket.all('ping').length;
    for (let i = 0; i < seconds; i++) {
      eachSecond?.();
      await clock.pass(1_000);
      if (!h.alive || clock.time - heardAt <= 7_500) continue;
      assert.ok(clock.time - heardAt <= 10_000, 'the client has missed a heartbeat');
      if (pongs) heardAt = clock.time;
      socket.deliver(frame(0xff));
    }
    return socket.all('ping').length - before;
  };
  await h.pings(30);
  return h;
}

test('an idle client leaves the heartbeat to the gateway', async () => {
  const h = await idle();
  assert.equal(await h.pings(120), 0);
  assert.deepEqual([h.client.state, h.sockets.length], ['open', 1]);
});

test('the first round trip after a pause replaces the average', async () => {
  const h = await idle();
  h.rtt = 300;
  await h.pings(3, () => h.client.rtt);
  assert.equal(h.client.rtt, 300);
});

for (const [what, use] of Object.entries({
  'rtt is read': (h) => h.client.rtt,
  'stats is read': (h) => h.client.stats,
})) {
  test(`pings resume while ${what}`, async () => {
    const h = await idle();
    assert.ok(await h.pings(9, () => use(h)) >= 4);
  });
}

test('a visible page pings every second while its inputs get no ack', async (t) => {
  document.visibilityState = 'visible';
  t.after(() => { document.visibilityState = 'hidden'; });
  const h = await idle();
  assert.ok(await h.pings(9, () => h.room.send('x')) >= 8);
});

for (const [what, options] of Object.entries({
  'pingMs is set': { pingMs: 2_000 },
  'the heartbeat is short': { welcome: { heartbeat: 4_000 } },
})) {
  test(`an idle client keeps pinging if ${what}`, async () => {
    assert.ok(await (await idle(options)).pings(21) >= 10);
  });
}

test('an idle client pings if its WebSocket does not answer the gateway', async () => {
  assert.ok(await (await idle({ pongs: false })).pings(60) >= 6);
});

test('an idle client pings a silent gateway after one heartbeat, and leaves it after two', async () => {
  const h = await idle();
  h.alive = false;
  h.socket.deliver(frame(0xff));
  assert.equal(await h.pings(9), 0);
  assert.equal(await h.pings(10), 5);
  assert.ok(!h.sockets[0].closed);
  await h.pings(1);
  assert.ok(h.sockets[0].closed);
});
