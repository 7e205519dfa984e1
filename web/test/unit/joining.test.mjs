import assert from 'node:assert/strict';
import { test } from 'node:test';
import { harness, record, say, storage } from './gateway.mjs';

/** Answers the newest join, as the room with that handle. */
const answer = (h, fields = {}) => h.socket.deliver(say.joined({ ref: h.socket.last('join').ref, ...fields }));

/** What has become of a promise by now. */
const now = (promise) => Promise.race([promise.then((value) => ({ value }), (error) => ({ error })), Promise.resolve().then(() => {}).then(() => ({}))]);

test('what comes before the first listener waits for it, in order', async () => {
  const h = await harness();
  const joining = h.client.join('arena', 'lobby');
  h.socket.up();
  answer(h);
  h.socket.deliver(say.message(1, 'state'), say.latest(7, 'old'), say.latest(8, 'other'));
  const room = await joining;
  await h.clock.pass(500); // a render, a lazy component
  h.socket.deliver(say.latest(7, 'new'), say.message(2, 'news'), say.ephemeral('wave'));
  await h.clock.pass(500);
  const seen = [];
  room.on('latest', (m) => seen.push(m.text));
  room.on('message', (m) => seen.push(m.text));
  assert.deepEqual(seen, [], 'not before the listener is back from listening');
  h.socket.deliver(say.message(3, 'more'));
  await h.clock.pass(0);
  assert.deepEqual(seen, ['state', 'other', 'new', 'news', 'more']);
  h.socket.deliver(say.message(4, 'live'));
  assert.equal(seen.at(-1), 'live');
});

test('each event waits by itself: who listens for one gets that', async () => {
  const h = await harness();
  const joining = h.client.join('arena', 'lobby');
  h.socket.up();
  answer(h);
  h.socket.deliver(say.message(1, 'a'), say.latest(7, 'b'));
  const room = await joining, seen = [];
  await h.clock.pass(10);
  room.on('latest', (m) => seen.push(m.text));
  await h.clock.pass(10);
  h.socket.deliver(say.latest(7, 'c'), say.message(2, 'd'));
  assert.deepEqual(seen, ['b', 'c']);
  const first = await Promise.race([new Promise((resolve) => { room.once('message', resolve); }), h.clock.pass(10).then(() => h.clock.pass(10))]);
  assert.equal(first.text, 'a');
  room.on('message', (m) => seen.push(m.text));
  await h.clock.pass(10);
  assert.deepEqual(seen, ['b', 'c', 'd']);
});

test('a rewind among messages that waited comes in its place, and is not told later', async () => {
  const h = await harness();
  const joining = h.client.join('arena', 'lobby');
  h.socket.up();
  answer(h);
  h.socket.deliver(say.message(1, 'undone'), say.attached({ how: 'rewound', epoch: 2000, seq: 0 }), say.message(1, 'state'));
  const room = await joining;
  await h.clock.pass(10);
  const seen = record(room);
  await h.clock.pass(10);
  assert.deepEqual(seen.names(), ['message', 'rewound', 'message']);
  room.off('rewound');
  const other = await harness();
  const again = await other.join();
  const stop = again.on('message', () => {});
  other.socket.deliver(say.attached({ how: 'rewound', epoch: 2000 }));
  stop();
  assert.equal(record(again).of('rewound').length, 0);
});

test('an end that nobody heard of is told to who listens next', async () => {
  const h = await harness();
  const joining = h.client.join('arena', 'lobby');
  h.socket.up();
  answer(h);
  const room = await joining;
  await h.clock.pass(10);
  h.socket.deliver(say.left(302, 'over'));
  const ends = [];
  room.on('left', (e) => ends.push(e.reason));
  await h.clock.pass(10);
  assert.deepEqual(ends, ['room_closed']);
});

test('messages that nobody ever wants are given up, and full state is asked for by who wants them after all', async () => {
  const h = await harness();
  const joining = h.client.join('arena', 'lobby');
  h.socket.up();
  answer(h);
  const room = await joining;
  room.on('latest', () => {});
  await h.clock.pass(10);
  for (let i = 1; i <= 5_000; i++) h.socket.deliver(say.message(i, 'm'), say.latest(i % 4, 'l'));
  assert.equal(h.client.state, 'open');
  assert.ok(room._unheard.size <= 1024);
  const seen = [];
  room.on('message', (m) => seen.push(m.text));
  room.on('gap', () => seen.push('gap'));
  await h.clock.pass(250);
  h.socket.up();
  assert.deepEqual([h.socket.last('resume').epoch, h.socket.last('resume').seq], [0, 0]);
  h.socket.deliver(say.joined({ ref: h.socket.last('resume').ref, how: 'rewound', seq: 5_000 }), say.message(5_001, 'state'));
  assert.deepEqual(seen, ['gap', 'state']);
});

test('a position that is kept over a reload is before what nobody has heard', async () => {
  const persist = storage();
  const h = await harness();
  const joining = h.client.join('arena', 'lobby', { persist });
  h.socket.up();
  answer(h);
  h.socket.deliver(say.message(4, 'a'), say.message(9, 'b'));
  (await joining).save();
  const after = await harness();
  after.client.join('arena', 'lobby', { persist, position: 'kept' });
  after.socket.up();
  assert.equal(after.socket.last('resume').seq, 3);
});

// What React does to an effect in development: it runs it, undoes it, and runs it again.
for (const [how, effect] of Object.entries({
  'a flag': (client, got, options) => {
    let gone = false, room = null;
    client.join('arena', 'lobby', options).then((r) => { if (gone) r.leave(); else { room = r; got(r); } }, got);
    return () => { gone = true; room?.leave(); };
  },
  'a leave of whatever comes': (client, got, options) => {
    const joining = client.join('arena', 'lobby', options);
    joining.then(got, got);
    return () => { joining.then((r) => r.leave(), () => {}); };
  },
  'a signal': (client, got, options) => {
    const gone = new AbortController();
    const joining = client.join('arena', 'lobby', { ...options, signal: gone.signal });
    joining.then(got, () => {});
    return () => { gone.abort(); joining.then((r) => r.leave(), () => {}); };
  },
})) {
  for (const connected of [true, false]) {
    test(`an effect that is undone by ${how} and run again ends up in the room${connected ? '' : ', also before there is a connection'}`, async () => {
      const h = await harness();
      const persist = storage();
      if (connected) h.socket.up();
      let got = null;
      const run = () => effect(h.client, (r) => { got = r; }, { mode: 'create', persist });
      run()();
      const undo = run();
      if (!connected) h.socket.up();
      assert.equal(h.socket.all('join').length, 1, 'one join, as a second could only be refused');
      answer(h);
      await h.clock.pass(10);
      assert.equal(got?.state, 'joined');
      assert.deepEqual(h.socket.all('leave'), []);
      undo(); // the component goes
      await h.clock.pass(10);
      assert.equal(h.socket.all('leave').length, 1);
    });
  }
}

test('a join that was called off leaves the room that comes of it', async () => {
  const h = await harness();
  h.socket.up();
  const gone = new AbortController();
  const joining = h.client.join('arena', 'lobby', { signal: gone.signal });
  gone.abort();
  await assert.rejects(joining, { name: 'AbortError' });
  await assert.rejects(h.client.join('arena', 'lobby', { signal: gone.signal }), { name: 'AbortError' });
  answer(h);
  assert.equal(h.socket.all('leave').length, 1);
  h.socket.deliver(say.left(300));
  assert.equal(h.client.stats.rooms, 0);
});

test('a join that was called off before it was sent is not', async () => {
  const h = await harness();
  const gone = new AbortController();
  h.client.join('arena', 'lobby', { signal: gone.signal }).catch(() => {});
  gone.abort();
  h.socket.up();
  assert.deepEqual(h.socket.all('join'), []);
  assert.equal(h.client.stats.rooms, 0);
});

test('a room that is being left is joined again after that', async () => {
  const h = await harness();
  const room = await h.join();
  room.leave();
  const again = h.client.join('arena', 'lobby', { data: 'hi' });
  assert.equal(h.socket.all('join').length, 1);
  h.socket.deliver(say.left(300));
  assert.equal(h.socket.all('join').length, 2);
  answer(h, { handle: 6, member: 43 });
  assert.equal((await again).member, 43);
});

test("the user's own room, which has no name in a join, is joined again after it was left", async () => {
  const h = await harness();
  const room = await h.join();
  const refuse = () => h.socket.deliver(say.error({ ref: h.socket.last('join').ref, code: 112 }));
  const twice = h.client.join('arena');
  refuse();
  await assert.rejects(twice, { reason: 'already_member' });
  room.leave();
  const again = h.client.join('arena');
  refuse();
  h.socket.deliver(say.left(300));
  await h.clock.pass(1000);
  assert.equal(h.socket.all('join').length, 4);
  answer(h, { handle: 6, member: 43 });
  assert.equal((await again).member, 43);
});

for (const [first, second] of [['lobby', 'lobby'], ['', ''], ['lobby', ''], ['', 'lobby']]) {
  test(`a join of '${second}' succeeds after one of '${first}' has timed out`, async () => {
    const h = await harness();
    h.socket.up();
    const timedOut = assert.rejects(h.client.join('arena', first, { data: 'Ann', timeout: 100 }));
    const { ref } = h.socket.last('join');
    await h.clock.pass(200);
    await timedOut;
    const again = h.client.join('arena', second, { data: 'Bob' });
    const early = h.socket.last('join').ref;
    if (early !== ref) h.socket.deliver(say.error({ ref: early, code: 112 }));
    answer(h, { ref });
    h.socket.deliver(say.left(300));
    await h.clock.pass(1000);
    answer(h, { handle: 6, member: 43 });
    assert.equal((await again).member, 43);
  });
}

test('a join with other words waits for the one under way, and tells its own', async () => {
  const h = await harness();
  h.socket.up();
  let gone = false;
  h.client.join('arena', 'lobby', { data: 'Ann' }).then((r) => { if (gone) r.leave(); });
  gone = true;
  const bob = h.client.join('arena', 'lobby', { data: 'Bob' });
  answer(h);
  await h.clock.pass(10);
  h.socket.deliver(say.left(300));
  assert.deepEqual(h.socket.all('join').map((f) => f.data), ['Ann', 'Bob']);
  answer(h);
  assert.equal((await bob).state, 'joined');
});

test('in a room already, a join is for the gateway to refuse; two of any room are two', async () => {
  const h = await harness();
  await h.join();
  const again = h.client.join('arena', 'lobby', { data: 'hi' });
  h.socket.deliver(say.error({ ref: h.socket.last('join').ref, code: 112 }));
  await assert.rejects(again, { reason: 'already_member' });
  h.client.join('arena');
  h.client.join('arena');
  assert.equal(h.socket.all('join').filter((f) => f.mode === 3).length, 2);
});

test('a join with a timeout says what stood in its way', async () => {
  const h = await harness();
  const joining = h.client.join('arena', 'lobby', { timeout: 3_000 });
  joining.catch(() => {});
  h.socket.die();
  await h.clock.pass(2_900);
  assert.deepEqual(await now(joining), {});
  await h.clock.pass(200);
  await assert.rejects(joining, { reason: 'timeout', retryable: true, text: /no gateway answers/ });
  h.socket.up();
  const late = h.client.join('arena', 'lobby', { timeout: 3_000 });
  late.catch(() => {});
  await h.clock.pass(3_000);
  await assert.rejects(late, { reason: 'timeout', text: /no response/ });
});

test('a join waits for a place in a full server, until it is canceled', async () => {
  const h = await harness();
  const told = [], abort = new AbortController();
  h.client.on('full', (event) => told.push(event));
  const joining = h.client.join('arena', 'lobby');
  h.socket.up();
  h.answerPings();
  const full = async () => {
    const { ref } = h.socket.last('join');
    h.socket.deliver(say.error({ ref, code: 209, retry: 2000, text: 'the server is full' }));
    await h.clock.pass(1999);
    assert.equal(h.socket.last('join').ref, ref, 'not before the retry time');
    return async () => { await h.clock.pass(1000); return h.socket.last('join').ref !== ref; };
  };
  assert.ok(await (await full())());
  assert.deepEqual(await now(joining), {});
  assert.ok(told.length === 1 && told[0].ms >= 2000 && told[0].text === 'the server is full');
  answer(h);
  assert.equal((await joining).state, 'joined');

  const second = h.client.join('arena', 'other', { signal: abort.signal });
  const retried = await full();
  abort.abort();
  await assert.rejects(second, { name: 'AbortError' });
  assert.ok(!await retried());
});
