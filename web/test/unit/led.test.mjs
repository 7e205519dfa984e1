import assert from 'node:assert/strict';
import { test } from 'node:test';
import { harness, say, storage } from './gateway.mjs';
import { keyed, number, Shown, struct, text } from './states.mjs';

const there = { kind: 'match', name: 'x7', handle: 6, epoch: 2000, incarnation: 1900, token: 'next' };

test('a room goes on where its member is led', async () => {
  const h = await harness();
  const room = await h.join({ seq: 7 });
  const told = [];
  room.on('led', (e) => told.push(e));
  for (const event of ['moved', 'resumed', 'gap', 'left']) room.on(event, () => told.push(event));
  room.send('lost');
  h.socket.deliver(say.led({ handle: 5 }));
  assert.equal(room.id, 'arena/lobby');
  const { ref, ...resume } = h.socket.last('resume');
  assert.deepEqual(resume, { is: 'resume', token: 'there', epoch: 0, seq: 0, data: 'hi' });
  assert.equal(room.send('meant for the lobby'), 0);
  await assert.rejects(room.request('likewise'), { reason: 'answer_lost' });
  h.socket.deliver(say.joined({ ref, member: 42, ...there }));
  assert.equal(room.send('first'), 1);
  assert.deepEqual(told, [{ from: 'arena/lobby', to: 'match/x7' }]);
  assert.equal(room.id, 'match/x7');
  await h.clock.pass(0);
  assert.deepEqual(h.socket.last('input'), { is: 'input', handle: 6, n: 1, payload: 'first' });
});

test('a page that reloads after its member was led on comes to the next room', async () => {
  const persist = storage();
  await (await harness()).join({}, { persist });
  const h = await harness();
  const joining = h.client.join('arena', 'lobby', { persist, data: 'hi' });
  h.socket.up();
  h.socket.deliver(say.led({ ref: h.socket.last('resume').ref }));
  assert.equal(h.socket.last('resume').token, 'there');
  h.socket.deliver(say.joined({ ref: h.socket.last('resume').ref, ...there }));
  assert.equal((await joining).id, 'match/x7');
});

test('a join that leads its member on resolves in the next room', async () => {
  const h = await harness(), told = [];
  const joining = h.client.join('arena', 'lobby');
  h.socket.up();
  h.socket.deliver(say.joined({ ref: h.socket.last('join').ref, shares: true }), say.led({ handle: 5 }));
  h.socket.deliver(say.joined({ ref: h.socket.last('resume').ref, shares: true, ...there }),
    say.state(2 + 4, 100, new Shown(struct({ score: number() })).whole({ score: 3 }), there.handle));
  const room = await joining;
  room.on('led', (e) => told.push(e));
  assert.deepEqual([room.kind, room.name, room.shared.score], ['match', 'x7', 3]);
  await h.clock.pass(0);
  assert.deepEqual(told, [{ from: 'arena/lobby', to: 'match/x7' }]);
});

test('a request that leads its member on has its answer', async () => {
  const h = await harness();
  const room = await h.join();
  const asked = room.request('enter');
  h.socket.deliver(say.answer(1, 0, 'paid'), say.ack(1, 1), say.led({ handle: 5 }));
  assert.equal((await asked).text, 'paid');
});

test('a chain of transfers is one event, from the room that the page saw last', async () => {
  const h = await harness(), room = await h.join(), told = [];
  room.on('led', (e) => told.push({ ...e, id: room.id }));
  h.socket.deliver(say.led({ handle: 5, kind: 'gate', name: 'g' }));
  h.socket.deliver(say.joined({ ref: h.socket.last('resume').ref, kind: 'gate', name: 'g', handle: 9, shares: true }), say.led({ handle: 9 }));
  assert.equal(room.id, 'arena/lobby');
  h.socket.deliver(say.joined({ ref: h.socket.last('resume').ref, ...there }));
  assert.deepEqual(told, [{ from: 'arena/lobby', to: 'match/x7', id: 'match/x7' }]);
});

test('each tells rows apart that have the same key after a rewind or a transfer', async () => {
  const form = struct({ rows: keyed(struct({ n: number(1, 4), text: text(), score: number() })) });
  const whole = (version, rows, handle) => say.state(2 + 4, version, new Shown(form).whole({ rows: rows.map(([n, text, score]) => ({ n, text, score })) }), handle);
  const h = await harness(), joining = h.client.join('arena', 'lobby'), log = [], heard = [];
  h.socket.up();
  h.socket.deliver(say.joined({ ref: h.socket.last('join').ref, shares: true }), whole(100, [[1, 'a', 5], [2, 'b', 0]]));
  const room = await joining;
  await h.clock.pass(0);
  room.each(room.shared.rows, ({ text }) => { log.push(text); return () => log.push(`-${text}`); });
  room.each(room.shared.rows, ({ text }) => { heard.push(text); });

  h.socket.deliver(say.attached({ how: 'rewound', epoch: 1500, seq: 0, shares: true }), whole(200, [[1, 'a', 4], [2, 'c', 0]]));
  assert.deepEqual([log.splice(0), heard.splice(0)], [['a', 'b', '-b', 'c'], ['a', 'b', 'c']]);
  h.socket.deliver(say.owed(), whole(300, [[1, 'a', 4], [2, 'edited', 0]]));
  assert.deepEqual([log, heard], [[], []], 'within one history a key is one row');

  h.socket.deliver(say.led({ handle: 5 }));
  h.socket.deliver(say.joined({ ref: h.socket.last('resume').ref, shares: true, ...there }), whole(400, [[1, 'a', 9], [2, 'd', 0]], there.handle));
  assert.deepEqual([log, heard], [['-a', '-c', 'a', 'd'], ['d']]);
});

test('a number that JSON would turn into null is not sent', async () => {
  const room = await (await harness()).join();
  assert.throws(() => room.send({ to: { x: 0 / 0 } }), { name: 'TypeError', message: /^NaN can't be sent \(x\)/ });
  await assert.rejects(room.request([1 / 0]), /Infinity/);
});
