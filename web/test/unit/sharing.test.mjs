import assert from 'node:assert/strict';
import { test } from 'node:test';
import { harness, record, say, storage } from './gateway.mjs';
import { list, map, number, Shown, struct, text } from './states.mjs';

const WHOLE = 2 + 4, MORE = 1, CATCHES_UP = 4;

/** A room whose members see whose turn it is, and each its own hand. */
const table = () => new Shown(struct({ turn: number() }), struct({ hand: list(text()) }));
const seen = (room) => [room.shared.turn, room.shared.hand?.join()];

/** A client in a room that shares, which has shown its first state. */
async function joined({ fields, options, version = 100 } = {}) {
  const h = await harness(), host = table();
  const joining = h.client.join('cards', 'one', options);
  h.socket.up();
  h.socket.deliver(say.joined({ ref: h.socket.last('join').ref, shares: true, ...fields }),
    say.state(WHOLE, version, host.whole({ turn: 1 }, { hand: ['ace'] })));
  const room = await joining;
  h.events = record(room);
  await h.clock.pass(0);
  return { h, host, room };
}

test('a join resolves with the first state, and messages come behind it', async () => {
  const h = await harness(), host = table();
  let room;
  h.client.join('cards', 'one').then((r) => { room = r; });
  h.socket.up();
  h.answerPings();
  h.socket.deliver(say.joined({ ref: h.socket.last('join').ref, shares: true }), say.message(1, 'hello'), say.ack(0, 0, 1));
  await h.clock.pass(5_000);
  assert.equal(room, undefined);
  const whole = host.whole({ turn: 1 }, { hand: ['ace'] });
  h.socket.deliver(say.state(WHOLE + MORE, 0, whole.subarray(0, 7)));
  await h.clock.pass(10);
  assert.equal(room, undefined);
  h.socket.deliver(say.state(WHOLE, 61_050, whole.subarray(7)));
  await h.clock.pass(0);
  assert.deepEqual(seen(room), [1, 'ace']);
  assert.equal(room.state, 'joined');
  const events = record(room);
  await h.clock.pass(0);
  assert.deepEqual(events.of('message').map((m) => m.text), ['hello']);
  assert.equal(h.client.state, 'open', 'an ack counts what is kept back');
});

test('a room that shares nothing is joined at once', async () => {
  const h = await harness();
  assert.deepEqual((await h.join({ shares: false })).shared, {});
});

test('a state is taken up when its last piece is there', async () => {
  const { h, host, room } = await joined(), told = [];
  room.follow(() => told.push(seen(room).join()));
  const change = host.changes({ turn: 2 }, { hand: [] });
  h.socket.deliver(say.state(MORE, 0, change.subarray(0, 3)));
  assert.deepEqual(seen(room), [1, 'ace']);
  h.socket.deliver(say.state(0, 150, change.subarray(3)));
  assert.deepEqual(told, ['1,ace', '2,']);
});

test('while state is owed, messages wait and only a state that catches up counts', async () => {
  const { h, host, room } = await joined(), order = [];
  room.follow(() => order.push(`turn ${room.shared.turn}`));
  for (const e of ['message', 'latest', 'ephemeral']) room.on(e, (m) => order.push(m.text));
  h.socket.deliver(say.state(MORE, 0, 'begun'), say.owed(), say.state(0, 150, 'left over'),
    say.message(4, 'a'), say.latest(7, 'old'), say.latest(8, 'other'), say.message(9, 'b'), say.latest(7, 'new'), say.ephemeral('c'));
  room.on('ack', ({ applied }) => order.push(`applied ${applied}`));
  h.socket.deliver(say.ack(1, 0, 2), say.ack(2, 0, 2));
  assert.equal(h.client.state, 'open');
  assert.deepEqual(order, ['turn 1']);
  assert.equal(room.seq, 0, 'the position is before what is kept back');
  h.socket.deliver(say.state(CATCHES_UP, 200, host.changes({ turn: 3 }, { hand: ['ace'] })));
  assert.deepEqual(order, ['turn 1', 'turn 3', 'a', 'other', 'b', 'new', 'applied 2']);
  assert.equal(room.seq, 9);
});

test('a resume says which state the client has, and brings again what was kept back', async () => {
  const { h, host, room } = await joined({ fields: { seq: 3, count: 1 } });
  h.socket.deliver(say.owed(), say.message(5, 'kept back'));
  await h.comeBack();
  const resume = h.socket.last('resume');
  assert.deepEqual([resume.seq, resume.stateEpoch, resume.version], [3, 1000, 100]);
  h.socket.deliver(say.joined({ ref: resume.ref, how: 'resumed', seq: 3, count: 1, shares: true }), say.message(5, 'again'));
  assert.deepEqual(seen(room), [1, 'ace'], 'what was shown stays');
  h.socket.deliver(say.state(WHOLE, 300, host.whole({ turn: 4 }, { hand: ['ace'] })), say.ack(0, 0, 2));
  assert.deepEqual(h.events.of('message').map((m) => m.text), ['again']);
  assert.equal(h.client.state, 'open');
});

test('a new owner sends state anew; what was kept back waits for it, unless it is undone', async () => {
  const { h, host, room } = await joined();
  h.socket.deliver(say.owed(), say.message(5, 'first'));
  h.socket.deliver(say.attached({ how: 'resumed', epoch: 2000, seq: 8, count: 1, shares: true }), say.message(5, 'twice'));
  assert.deepEqual(h.events.of('message'), []);
  assert.deepEqual([room.epoch, room.seq], [2000, 0]);
  h.socket.deliver(say.state(WHOLE, 20, host.whole({ turn: 5 }, { hand: ['ace'] })));
  assert.equal(room.seq, 8);
  h.socket.deliver(say.message(9, 'second'));
  assert.deepEqual(h.events.of('message').map((m) => m.text), ['first', 'second']);
  h.socket.deliver(say.owed(), say.message(10, 'undone'), say.attached({ how: 'rewound', epoch: 3000, seq: 2, shares: true }));
  h.socket.deliver(say.message(3, 'instead'), say.state(WHOLE, 10, host.whole({ turn: 1 }, { hand: ['ace'] })));
  assert.deepEqual(h.events.of('message').map((m) => m.text), ['first', 'second', 'instead']);
  await h.comeBack();
  assert.deepEqual([h.socket.last('resume').stateEpoch, h.socket.last('resume').version], [3000, 10]);
});

test('what is kept back is delivered when the membership ends, and when the room shows nothing any more', async () => {
  const { h, room } = await joined(), told = [];
  room.follow(({ turn }) => told.push(turn));
  room.each(() => room.shared.hand, (card) => () => told.push(`no ${card}`));
  h.socket.deliver(say.owed(), say.message(5, 'a'), say.attached({ how: 'resumed', seq: 5, shares: false }));
  assert.deepEqual(h.events.names(), ['message']);
  assert.deepEqual(room.shared, {});
  assert.deepEqual(told, [1, undefined, 'no ace']);
  h.socket.deliver(say.message(6, 'b'), say.attached({ how: 'resumed', seq: 6, shares: true }), say.message(7, 'bye'), say.left(302));
  assert.deepEqual(h.events.names(), ['message', 'message', 'message', 'left']);
});

test('a state that can’t be read is told, and a whole one asked for', async () => {
  const { h, host, room } = await joined(), bad = say.state(WHOLE, 200, Uint8Array.of(1, 99));
  const resumed = () => say.joined({ ref: h.socket.last('resume').ref, how: 'resumed', seq: 1, shares: true });
  h.socket.deliver(say.state(0, 150, Uint8Array.of(9, 9, 9)));
  assert.equal(h.events.of('error')[0].reason, 'bad_frame');
  assert.equal(room.state, 'dropped');
  await h.clock.pass(250);
  h.socket.up();
  assert.equal(h.socket.last('resume').version, undefined);
  h.socket.deliver(resumed(), say.message(2, 'a'), bad);
  assert.equal(room.state, 'joined', 'a second one does not break the connection again');
  assert.deepEqual(h.events.of('message').length, 1);
  h.socket.deliver(say.state(0, 250, host.changes({ turn: 6 }, { hand: [] })), say.state(WHOLE, 300, host.whole({ turn: 7 }, { hand: [] })));
  assert.deepEqual(seen(room), [7, '']);
  assert.equal(h.events.of('error').length, 2);
  h.socket.deliver(bad);
  assert.equal(room.state, 'dropped');
});

test('messages that wait for too long are given up, and told as a gap', async () => {
  const { h } = await joined();
  h.socket.deliver(say.owed());
  for (let i = 1; i <= 1_100 && h.client.state === 'open'; i++) h.socket.deliver(say.message(i, 'm'));
  await h.clock.pass(250);
  h.socket.up();
  assert.deepEqual([h.socket.last('resume').epoch, h.socket.last('resume').seq], [0, 0]);
});

test('a join that is given up before the first state leaves the room', async () => {
  const h = await harness(), gone = new AbortController();
  const joining = assert.rejects(h.client.join('cards', 'one', { signal: gone.signal }));
  h.socket.up();
  h.socket.deliver(say.joined({ ref: h.socket.last('join').ref, shares: true }));
  const second = h.client.join('cards', 'one');
  assert.equal(h.socket.all('join').length, 1, 'both wait for the same');
  gone.abort();
  await joining;
  assert.equal(h.socket.all('leave').length, 0);
  h.socket.deliver(say.left(301, 'no cheats'));
  await assert.rejects(second, { reason: 'kicked', text: 'no cheats' });
  const alone = new AbortController(), third = assert.rejects(h.client.join('cards', 'one', { signal: alone.signal }));
  h.socket.deliver(say.joined({ ref: h.socket.last('join').ref, shares: true }));
  alone.abort();
  await third;
  assert.equal(h.socket.all('leave').length, 1);
  h.socket.deliver(say.left(300));
  assert.equal(h.client.stats.rooms, 0);
});

test('a reload gets its state anew', async () => {
  const persist = storage();
  await joined({ options: { persist } });
  const h = await harness(), host = new Shown(struct({ players: map(number(), struct({ x: number(32) })) }));
  const joining = h.client.join('cards', 'one', { persist });
  h.socket.up();
  assert.equal(h.socket.last('resume').version, undefined);
  h.socket.deliver(say.joined({ ref: h.socket.last('resume').ref, how: 'gap', shares: true }),
    say.state(WHOLE, 9, host.whole({ players: new Map([[3, { x: 1.5 }]]) })));
  assert.equal((await joining).shared.players.get(3).x, 1.5);
});

test('what was kept back comes once, also where a listener breaks the connection in its middle', async () => {
  const { h, host, room } = await joined();
  room.once('message', () => h.client.drop());
  h.socket.deliver(say.owed(), say.message(1, 'a'), say.message(2, 'b'), say.state(WHOLE, 200, host.whole({ turn: 2 }, { hand: [] })));
  assert.deepEqual(h.events.of('message').map((m) => m.text), ['a']);
  assert.equal(room.seq, 1, 'the resume brings the other one');
});

test('an end tells what was kept back, and of the inputs behind it', async () => {
  const { h, room } = await joined();
  room.send('x');
  h.socket.deliver(say.owed(), say.message(1, 'a'), say.ack(1, 0, 1), say.left(302));
  assert.deepEqual(h.events.names(), ['message', 'ack', 'left']);
});
