// The client on a model of a network, at several round trips and phases. The conformance scripts check single rules.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '../../client/limpet.js';
import { Clock, frame, heard, say, settle } from './gateway.mjs';

const WELCOME = say.welcome({ user: 'ann' });
const SYNS = [0, 1_000, 3_000, 7_000, 15_000]; // the slowest schedule of common systems

/** A client behind a path that can change or be off. Connections that are open when it does never deliver again. */
async function player({ rtt = 200, tickMs = 0, ...options } = {}) {
  const clock = new Clock(), after = (ms, fn) => clock.env.setTimeout(fn, ms);
  const net = { clock, rtt, era: 0, off: false, sockets: [], applied: [], pings: 0, statuses: [] };
  class Socket {
    readyState = 0;
    constructor(url, protocol) {
      Object.assign(this, { protocol, era: null });
      net.sockets.push(this);
      for (const ms of SYNS) after(ms, () => this.syn());
    }
    get works() { return this.era === net.era && this.readyState !== 3; }
    syn() {
      if (net.off || this.era !== null) return;
      this.era = net.era;
      after(3 * net.rtt, () => { if (this.works) { this.readyState = 1; this.onopen(); } });
    }
    send(bytes) { after(net.rtt / 2, () => this.works && this.serve(heard(bytes))); }
    reply(bytes) { after(net.rtt / 2, () => this.works && this.onmessage({ data: bytes.buffer })); }
    close() { this.readyState = 3; }
    repeat(ms, bytes) { after(ms, () => { if (this.works) { this.reply(bytes); this.repeat(ms, bytes); } }); }
    serve(f) {
      if (f.is === 'hello') { this.reply(WELCOME); this.repeat(8_000, frame(0xff)); }
      if (f.is === 'ping') { net.pings++; this.reply(say.pong(f.echo)); }
      if (f.is === 'input' && f.n === net.applied.length + 1) this.reply(say.ack(net.applied.push(f.payload), f.n));
      if (f.is !== 'join' && f.is !== 'resume') return;
      this.reply(say.joined({ ref: f.ref, how: f.is === 'join' ? 'joined' : 'resumed', applied: net.applied.length }));
      if (tickMs) this.repeat(tickMs, say.ephemeral('tick'));
    }
  }
  net.until = async (done) => {
    const began = clock.time;
    while (!done() && clock.time - began < 60_000) await clock.pass(20);
    return clock.time - began;
  };
  net.responds = () => {
    const n = net.room.send('move');
    return net.until(() => net.room.applied >= n);
  };
  net.client = connect('wss://a/', { WebSocket: Socket, env: clock.env, ...options });
  net.client.join('arena').then((room) => { net.room = room; });
  net.joinMs = await net.until(() => net.room);
  net.room.on('status', ({ status }) => net.statuses.push(status));
  return net;
}

const atMost = (got, most, what = '') => assert.ok(got <= most, `${what} ${got}, want at most ${most}`);

/** Replaces a global for one test. */
function setGlobal(t, name, value) {
  const was = Object.getOwnPropertyDescriptor(globalThis, name);
  Object.defineProperty(globalThis, name, { value, configurable: true });
  t.after(() => { if (was) Object.defineProperty(globalThis, name, was); else delete globalThis[name]; });
  return value;
}

test('a first join and a resume take four round trips, also for a new guest', async () => {
  const p = await player({ guest: true });
  p.client.drop();
  assert.deepEqual([p.joinMs, await p.until(() => p.room.state === 'joined')], [800, 800]);
});

for (const rtt of [20, 200, 600]) {
  test(`a silent switch costs a second and a few round trips of ${rtt} ms`, async () => {
    for (const [tickMs, quietMs] of [[50, 3_000], [50, 4_100], [0, 300], [0, 2_700], [0, 9_900], [0, 45_000]]) {
      const p = await player({ rtt, tickMs });
      await p.clock.pass(quietMs);
      p.era++;
      atMost(await p.responds(), 1_000 + 7 * rtt, `after ${quietMs} ms:`);
      assert.deepEqual([p.statuses, p.applied, p.sockets.length], [['unstable', 'reconnecting', 'live'], ['move'], 2]);
    }
  });
}

test('a player who only waits learns of the silence within 4 s, also after minutes', async () => {
  const ticking = [50, 200, 500, 1_000].flatMap((tickMs) => [20_000, 20_300, 21_900].map((ms) => [ms, 1_900, { tickMs }]));
  const slow = [[21_200, 4_000, { tickMs: 3_000 }], [22_000, 4_000, { tickMs: 7_000 }]];
  const waiting = [1_950, 8_000, 33_000, ...Array.from({ length: 12 }, (_, i) => 300_000 + 300 * i)].map((ms) => [ms, 4_000]);
  for (const [quietMs, most, options] of [[100, 2_000], [33_000, 2_000, { pingMs: 1_000 }], ...waiting, ...ticking, ...slow]) {
    const p = await player(options);
    await p.clock.pass(quietMs);
    p.era++;
    atMost(await p.until(() => p.room.status === 'unstable'), most, `after ${quietMs} ms:`);
  }
});

test('the end of a tunnel is found by the next SYN, however long it was', async () => {
  for (let ms = 2_000; ms < 49_000; ms += 1_700) {
    const p = await player({ tickMs: 50 });
    Object.assign(p, { off: true, era: 1 });
    await p.clock.pass(ms);
    p.off = false;
    atMost(await p.responds(), 2_000 + 5 * p.rtt, `after ${ms} ms:`);
  }
});

test('a long outage gets fewer and fewer attempts', async () => {
  const p = await player({ tickMs: 50 });
  Object.assign(p, { off: true, era: 1 });
  await p.clock.pass(30_000);
  atMost(p.sockets.length, 9);
  await p.clock.pass(600_000);
  atMost(p.sockets.length, 9 + 600 / 15);
});

test('a much slower network is found too, and then trusted', async () => {
  for (const rtt of [1_000, 1_400, 2_900]) {
    const p = await player({ rtt: 20 });
    Object.assign(p, { rtt, era: 1 });
    atMost(await p.responds(), 1_000 + 5 * rtt, `at ${rtt} ms:`);
    const { length } = p.sockets;
    for (let i = 0; i < 10; i++) await p.responds();
    assert.equal(p.sockets.length, length);
  }
});

test('so is one at the end of a tunnel, or after a socket has closed', async () => {
  for (let ms = 0; ms < 40_000; ms += 2_300) {
    const p = await player({ rtt: 20, tickMs: 50 });
    Object.assign(p, { off: true, era: 1, rtt: 2_000 });
    await p.clock.pass(ms);
    p.off = false;
    atMost(await p.responds(), 5_000 + 5 * p.rtt, `after ${ms} ms:`);
  }
  const p = await player({ rtt: 20 });
  p.rtt = 2_900;
  p.client.drop();
  atMost(await p.responds(), 5 * p.rtt);
});

test('a page cancels a late attempt, which holds up the next, only if the path proves fast', async (t) => {
  setGlobal(t, 'origin', 'https://play.example');
  for (const [answerMs, readyState] of [[600, 3], [2_000, 0]]) {
    const p = await player({ tickMs: 50 }), answer = { json: async () => ({ protocol: 'limpet.v1', allowed: true }) };
    t.mock.method(globalThis, 'fetch', () => new Promise((resolve) => { p.clock.env.setTimeout(() => resolve(answer), answerMs); }));
    Object.assign(p, { off: true, era: 1 });
    await p.clock.pass(8_000);
    assert.equal(p.sockets[1].readyState, readyState);
  }
});

test('a connection outlasts a queue that fills and drains', async () => {
  for (const tickMs of [0, 50]) {
    const p = await player({ rtt: 40, tickMs });
    for (p.rtt of [2_100, 40, 2_900, 40]) for (let i = 0; i < 10; i++) await p.responds();
    assert.equal(p.sockets[0].readyState, 1);
  }
});

test('a page whose every timer is late still leaves a dead path', async () => {
  const p = await player({ tickMs: 50 });
  p.era++;
  for (let frames = 0; p.sockets.length === 1; frames++) {
    atMost(frames, 8);
    p.clock.time += 400;
    p.room.send('move');
    await p.clock.pass(0);
  }
});

test('a waiting page pings only after 3.2 s of silence, and a hidden one sends no extra pings', async (t) => {
  const idle = await player();
  await idle.clock.pass(15_000);
  idle.pings = 0;
  await idle.clock.pass(120_000);
  atMost(idle.pings, 120 / 3.2);

  setGlobal(t, 'document', { visibilityState: 'hidden' });
  delete globalThis.localStorage; // Node's warns when a page reads it
  const hidden = await player({ tickMs: 1_000 });
  await hidden.clock.pass(60_000);
  atMost(hidden.pings, 30);
});

test('another type of network wakes the client, and a new estimate of the bandwidth does not', async (t) => {
  const { connection } = setGlobal(t, 'navigator', { connection: Object.assign(new EventTarget(), { type: 'wifi' }) });
  const p = await player();
  await p.clock.pass(33_000);
  p.era++;
  connection.dispatchEvent(new Event('change'));
  await p.clock.pass(1_000);
  assert.deepEqual(p.statuses, []);
  connection.type = 'cellular';
  connection.dispatchEvent(new Event('change'));
  atMost(await p.responds(), 6.5 * p.rtt);
});

test('a page that was busy reads its messages before it doubts', async () => {
  const p = await player(), [socket] = p.sockets;
  socket.serve = () => {};
  await p.clock.pass(900);
  p.clock.time += 3_000;
  await p.clock.pass(0);
  socket.onmessage({ data: say.ephemeral('x').buffer });
  await p.clock.pass(400);
  assert.deepEqual([p.statuses, p.sockets.length], [[], 1]);
});

test('a listener may close or drop the client at any status', async () => {
  for (const at of ['unstable', 'reconnecting', 'live']) {
    for (const act of ['close', 'drop', 'wake']) {
      const p = await player({ tickMs: 50 });
      const stop = p.room.on('status', ({ status }) => { if (status === at) { stop(); p.client[act](); } });
      p.era++;
      await p.clock.pass(20_000);
      await settle();
      const open = p.sockets.filter((s) => s.readyState !== 3).length;
      assert.deepEqual([p.room.status, open], act === 'close' ? ['left', 0] : ['live', 1], `${act} at ${at}`);
      if (act === 'close') assert.equal(p.clock.timers.size, 0);
    }
  }
});
