import assert from 'node:assert/strict';
import { test } from 'node:test';
import { harness, record, say } from './gateway.mjs';

/** What a gateway lets a connection send: as gateway/internal/ratelimit counts it. */
class Allowance {
  constructor(rate, now) { Object.assign(this, { rate, empty: now - 2_000 }); }
  /** Takes n, and returns for how many ms that is too much. */
  take(now, n) {
    this.empty = Math.max(this.empty, now - 2_000) + n * 1_000 / this.rate;
    return Math.max(0, this.empty - now);
  }
}

/**
 * The other end of a socket: holds it to its pace, applies the inputs of its rooms in
 * order, and answers pings and joins. While it is stalled, what is sent waits on the way.
 */
class Far {
  debt = 0; // the worst, in ms
  applied = new Map(); // handle -> the last input
  arrived = [];
  #waits = null;

  constructor(h, { frames = 120, bytes = 64 << 10 } = {}) {
    this.h = h;
    this.socket = h.socket;
    this.frames = new Allowance(frames, h.clock.time);
    this.bytes = new Allowance(bytes, h.clock.time);
    this.socket.tap = (f, size) => { if (this.#waits) this.#waits.push([f, size]); else this.#take(f, size); };
  }

  stall() { this.#waits = []; }
  go() { const all = this.#waits; this.#waits = null; for (const [f, size] of all) this.#take(f, size); }

  #take(f, size) {
    const now = this.h.clock.time;
    this.debt = Math.max(this.debt, this.frames.take(now, 1), this.bytes.take(now, size));
    this.arrived.push({ at: now, ...f });
    const last = this.applied.get(f.handle) ?? 0;
    if (f.is === 'input' && f.n === last + 1) this.applied.set(f.handle, f.n);
    if (f.is === 'skip' && f.from <= last + 1) this.applied.set(f.handle, Math.max(last, f.to));
    if (f.is === 'ping') this.#say(say.pong(f.echo));
  }

  #say(frame) { queueMicrotask(() => this.socket.deliver(frame)); }

  /** Lets ms pass, with rate inputs a second, which may be left out while the network is away. */
  async play(ms, send, rate = 60) {
    const step = 1_000 / rate;
    for (let t = 0; t < ms; t += step) {
      send();
      await this.h.clock.pass(step);
      if (!this.#waits) for (const [handle, n] of this.applied) this.socket.deliver(say.ack(n, n, 0, handle));
    }
  }
}

const PACE = { frameRate: 120, byteRate: 64 << 10 };

test('a backlog of all inputs that are kept goes at the gateway’s pace, in order, while more come', async () => {
  const h = await harness();
  const room = await h.join();
  h.socket.die();
  for (let i = 0; i < 1_024; i++) room.send('{"a":1}');
  await h.clock.pass(250);
  const far = new Far(h);
  h.socket.up(PACE);
  h.socket.deliver(say.joined({ ref: h.socket.last('resume').ref, how: 'resumed' }));
  await far.play(25_000, () => room.send('{"a":1}'));
  assert.equal(far.debt, 0, 'the gateway had to wait');
  assert.equal(room.applied, room.nextInput - 1, 'all has been applied');
  assert.deepEqual(h.events.of('skipped'), []);
  assert.deepEqual(h.socket.inputs(), h.socket.inputs().toSorted((a, b) => a - b), 'old before new');
});

test('inputs that are too much for long fill the buffer, and the oldest are skipped', async () => {
  const h = await harness();
  const room = await h.join();
  h.socket.die();
  await h.clock.pass(250);
  const far = new Far(h);
  h.socket.up(PACE);
  h.socket.deliver(say.joined({ ref: h.socket.last('resume').ref, how: 'resumed' }));
  const big = 'x'.repeat(15_000);
  await far.play(15_000, () => room.send(big));
  assert.equal(far.debt, 0, 'the gateway had to wait');
  assert.equal(h.client.state, 'open');
  const got = far.arrived.filter((f) => f.is === 'input').length;
  assert.ok(got >= 55 && got <= 70, `${got} inputs of 15 KB in 15 s`);
  assert.ok(h.socket.all('skip').length > 20);
});

test('a network that stalls and then delivers all at once is no flood', async () => {
  const h = await harness();
  const far = new Far(h);
  h.socket.open();
  h.socket.deliver(say.welcome(PACE));
  const room = await h.join();
  await far.play(3_000, () => room.send('a'));
  far.stall();
  await far.play(15_000, () => room.send('a'));
  far.go();
  await far.play(20_000, () => room.send('a'));
  assert.equal(far.debt, 0, 'the gateway had to wait');
  assert.equal(room.applied, room.nextInput - 1);
});

test('rooms take turns, and requests go before all that waits', async () => {
  const h = await harness();
  const far = new Far(h);
  h.socket.open();
  h.socket.deliver(say.welcome(PACE));
  const busy = await h.join();
  const joining = h.client.join('chat', 'talk');
  h.socket.deliver(say.joined({ ref: h.socket.last('join').ref, handle: 6, kind: 'chat', name: 'talk' }));
  const calm = await joining;
  for (let i = 0; i < 500; i++) busy.send('a');
  const before = h.socket.sent.length;
  calm.send('b');
  calm.leave();
  h.client.join('chat', 'other').catch(() => {});
  assert.deepEqual(h.socket.sent.slice(before).map((f) => f.is), ['join']);
  await h.clock.pass(100);
  const [said, left] = [far.arrived.find((f) => f.handle === 6), far.arrived.find((f) => f.is === 'leave')];
  assert.ok(said?.n === 1 && left?.n === 2, 'the quiet room had its turns');
  assert.ok(h.socket.inputs().length < 200);
});

test('a gateway that does not say its pace gets no more than the least usual one', async () => {
  const h = await harness();
  const far = new Far(h, { frames: 100, bytes: 48 << 10 });
  const room = await h.join();
  for (let i = 0; i < 1_000; i++) room.send('a');
  await far.play(8_000, () => {});
  assert.equal(far.debt, 0);
  assert.ok(room.applied > 700, `${room.applied} applied`);
});

test('a gateway that complains is sent no inputs for the time it names, and fewer for a while', async () => {
  const h = await harness();
  const room = await h.join();
  h.answerPings();
  const errors = [];
  h.client.on('error', (e) => errors.push(e.reason));
  h.socket.deliver(say.error({ code: 206, retry: 700 }));
  for (let i = 0; i < 300; i++) room.send('a');
  await h.clock.pass(690);
  assert.deepEqual(h.socket.inputs(), []);
  await h.clock.pass(1_010);
  const slow = h.socket.inputs().length;
  assert.ok(slow > 30 && slow < 60, `${slow} inputs in the second after`);
  assert.deepEqual(errors, ['rate_limited']);
});

test('and none before it has read all that was too fast, and a second more', async () => {
  const h = await harness();
  const far = new Far(h);
  h.socket.open();
  h.socket.deliver(say.welcome(PACE));
  const room = await h.join();
  await h.clock.pass(10);
  far.stall();
  h.socket.deliver(say.error({ code: 206, retry: 5 }));
  room.send('a');
  await h.clock.pass(3_000);
  far.go();
  await h.clock.pass(950);
  assert.deepEqual(h.socket.inputs(), []);
  await h.clock.pass(100);
  assert.deepEqual(h.socket.inputs(), [1]);
});

test('what the room wants again in the meantime goes in order', async () => {
  const h = await harness();
  const room = await h.join();
  h.answerPings();
  for (let i = 0; i < 400; i++) room.send('a');
  const seen = record(room);
  await h.clock.pass(1_000);
  const before = h.socket.inputs().length;
  h.socket.deliver(say.attached({ how: 'rewound', epoch: 2000, applied: 20, durable: 20 }));
  await h.clock.pass(1_000);
  const again = h.socket.inputs().slice(before);
  assert.ok(again.length > 50);
  assert.deepEqual(again, again.map((_, i) => 21 + i));
  assert.equal(seen.of('rewound').length, 1);
});
