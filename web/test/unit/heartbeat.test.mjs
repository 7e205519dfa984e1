import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Clock, harness, say } from './gateway.mjs';

const MINUTE = 60_000;

/**
 * A clock whose timers run as in a hidden page: those that timers have set, from the fifth on,
 * once a minute, the others once a second. With all, every timer runs once a minute.
 */
function hidden({ all = false } = {}) {
  const clock = new Clock();
  const { setTimeout } = clock.env;
  let depth = 0;
  clock.env.setTimeout = (fn, ms) => {
    const chain = depth + 1;
    const grain = all || chain >= 5 ? MINUTE : 1_000;
    const due = Math.ceil((clock.time + ms) / grain) * grain;
    return setTimeout(() => { depth = chain; fn(); depth = 0; }, due - clock.time);
  };
  return clock;
}

/** Answers pings, in a turn of their own; returns when something was sent. */
function answer(h, { socket } = h) {
  const times = [];
  socket.tap = (f) => {
    times.push(h.clock.time);
    if (f.is === 'ping') queueMicrotask(() => socket.deliver(say.pong(f.echo)));
  };
  return times;
}

test('a hidden page keeps its connection, and lets the gateway hear of it', async () => {
  const h = await harness({ clock: hidden() });
  const times = answer(h);
  h.socket.up({ heartbeat: 4_000 }); // too short to leave to the gateway
  await h.clock.pass(30 * MINUTE);
  assert.equal(h.client.state, 'open');
  const silence = Math.max(...times.slice(1).map((t, i) => t - times[i]));
  assert.ok(silence <= 4_000, `silent for ${silence} ms`);
});

test('timers that come a minute late are no silence', async () => {
  const h = await harness({ clock: hidden({ all: true }) });
  answer(h);
  h.socket.up({ heartbeat: 10_000 });
  h.client.wake();
  await h.clock.pass(30 * MINUTE);
  assert.equal(h.client.state, 'open');
});

test('a connection that is dead is given up in a hidden page too', async () => {
  const h = await harness({ clock: hidden({ all: true }) });
  h.socket.up({ heartbeat: 10_000 });
  await h.clock.pass(4 * MINUTE);
  assert.ok(h.sockets[0].closed);
});

test('a page that was frozen hears what has arrived before it judges', async () => {
  const h = await harness();
  answer(h);
  h.socket.up({ heartbeat: 10_000 });
  await h.clock.pass(5_000);
  h.client.wake();
  h.clock.time += 10 * MINUTE;
  for (const [id, t] of [...h.clock.timers]) { // all that are due run first, then what waited is heard
    if (t.at <= h.clock.time && h.clock.timers.delete(id)) t.fn();
  }
  await h.clock.pass(MINUTE);
  assert.equal(h.client.state, 'open');
});

test('a welcome that arrived while the page was frozen is heard', async () => {
  const h = await harness();
  h.socket.open();
  h.clock.time += MINUTE;
  for (const [id, t] of [...h.clock.timers]) if (h.clock.timers.delete(id)) t.fn();
  h.socket.deliver(say.welcome());
  assert.equal(h.client.state, 'open');
});

test('a hidden page whose gateway goes is back while its places are kept', async () => {
  const h = await harness({ clock: hidden() });
  answer(h);
  await h.join();
  await h.clock.pass(10 * MINUTE);
  const began = h.clock.time;
  for (let i = 0; i < 5; i++) { // and the next ones are not there yet
    h.socket.die(4000);
    while (h.socket.readyState === 3) await h.clock.pass(100);
  }
  h.socket.up();
  assert.ok(h.socket.last('resume'));
  assert.ok(h.clock.time - began < 15_000, `${h.clock.time - began} ms`);
});
