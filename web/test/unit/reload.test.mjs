import assert from 'node:assert/strict';
import { test } from 'node:test';
import { harness, record, say, storage } from './gateway.mjs';

test('a reload takes the membership up with a new instance and asks for full state', async () => {
  const persist = storage();
  const before = await harness();
  await before.join({ seq: 7 }, { persist });
  const after = await harness();
  const joining = after.client.join('arena', 'lobby', { persist, data: 'hi' });
  after.socket.up();
  const resume = after.socket.last('resume');
  assert.deepEqual({ ...resume, ref: 0 }, { is: 'resume', ref: 0, token: 'tok1', epoch: 0, seq: 0, data: 'hi' });
  assert.notDeepEqual(after.socket.sent[0].instance, before.sockets[0].sent[0].instance);
  after.socket.deliver(say.joined({ ref: resume.ref, how: 'gap', seq: 7, count: 3, token: 'tok2' }));
  const room = await joining;
  assert.equal(room.send('x'), 1);
  room.leave();
  assert.equal(persist.size(), 0);
});

test('a saved position is used when asked for', async () => {
  const persist = storage();
  const before = await harness();
  const room = await before.join({ seq: 7 }, { persist });
  before.socket.deliver(say.message(9, 'm'));
  room.save();
  const after = await harness();
  after.client.join('arena', 'lobby', { persist, data: 'hi', position: 'kept' });
  after.socket.up();
  assert.deepEqual([after.socket.last('resume').epoch, after.socket.last('resume').seq], [1000, 9]);
});

test('a saved membership that is over becomes a new join', async () => {
  const persist = storage();
  await (await harness()).join({}, { persist });
  const h = await harness();
  const joining = h.client.join('arena', 'lobby', { persist, data: 'hi' });
  h.socket.up();
  h.socket.deliver(say.error({ ref: h.socket.last('resume').ref, code: 305 }));
  h.socket.deliver(say.joined({ ref: h.socket.last('join').ref, member: 77 }));
  assert.equal((await joining).member, 77);
});

test('garbage in the storage is as good as nothing', async () => {
  const h = await harness();
  for (const bad of ['{', 'null', '{"token":"zz","name":"lobby"}', '{"token":1}']) {
    const persist = { getItem: () => bad, setItem() { throw new Error('full'); }, removeItem() {} };
    h.client.join('arena', 'lobby', { persist });
  }
  h.socket.up();
  assert.equal(h.socket.all('join').length, 4);
});

test('after the grace a reload joins with what the page says now', async () => {
  const persist = storage();
  const before = await harness();
  const joining = before.client.join('arena', '', { persist, data: 'first ticket', filter: { pool: 'gold' } });
  before.socket.up();
  before.socket.deliver(say.joined({ ref: before.socket.last('find').ref, name: 'given' }));
  assert.equal((await joining).name, 'given');
  const h = await harness();
  const again = h.client.join('arena', '', { persist, data: 'second ticket', filter: { pool: 'silver' } });
  h.socket.up();
  const resume = h.socket.last('resume');
  assert.equal(resume.data, 'first ticket', 'the token is for what the membership began with');
  h.socket.deliver(say.error({ ref: resume.ref, code: 305 }));
  assert.deepEqual({ ...h.socket.last('find'), ref: 0 }, { is: 'find', ref: 0, kind: 'arena', filter: '{"pool":"silver"}', data: 'second ticket' });
  h.socket.deliver(say.joined({ ref: h.socket.last('find').ref, name: 'other', token: 'tok2' }));
  assert.equal((await again).name, 'other');
  await h.comeBack();
  assert.deepEqual([h.socket.last('resume').token, h.socket.last('resume').data], ['tok2', 'second ticket']);
});

test('a client that was turned away for good leaves the place to a reload, which may log in anew', async () => {
  const persist = storage();
  const before = await harness();
  await before.join({}, { persist });
  before.socket.die(4502, 'the token has expired');
  assert.equal(before.client.state, 'closed');
  await assert.rejects(before.client.join('arena', 'lobby'), { reason: 'not_authorized', text: 'the token has expired' });
  const h = await harness();
  h.client.join('arena', 'lobby', { persist, data: 'hi' }).catch(() => {});
  h.socket.up();
  assert.equal(h.socket.last('resume').token, 'tok1');
});

/** Joins in a new page, and returns its client, the join and the resume that it has sent. */
async function reload(options) {
  const h = await harness(), joining = h.client.join('arena', 'lobby', { data: 'hi', ...options });
  joining.catch(() => {});
  h.socket.up();
  return { h, joining, ref: h.socket.last('resume')?.ref };
}

for (const [what, other] of Object.entries({ data: { data: 'mage' }, settings: { settings: { password: 'x' } } })) {
  test(`a join with other ${what} leaves the stored seat first`, async () => {
    const persist = storage();
    await (await harness()).join({}, { persist });
    const { h, joining } = await reload({ persist, ...other });
    await h.comeBack();
    h.socket.deliver(say.joined({ ref: h.socket.last('resume').ref, how: 'gap' }));
    assert.deepEqual([h.socket.last('leave').n, h.socket.all('join')], [1, []]);
    h.socket.deliver(say.left(300));
    assert.equal(h.socket.last('join').data, other.data ?? 'hi');
    h.socket.deliver(say.joined({ ref: h.socket.last('join').ref, member: 77, token: 'new' }));
    assert.equal((await joining).member, 77);
    const again = await reload({ persist, ...other });
    again.h.socket.deliver(say.joined({ ref: again.ref, member: 77, how: 'gap' }));
    assert.equal((await again.joining).member, 77);
  });
}

test('the order of the keys does not make another join', async () => {
  const persist = storage(), first = await reload({ persist, data: { class: 'mage', bag: { a: 1, b: 2 } } });
  first.h.socket.deliver(say.joined({ ref: first.h.socket.last('join').ref, member: 77 }));
  await first.joining;
  const again = await reload({ persist, data: { bag: { b: 2, a: 1 }, class: 'mage' } });
  again.h.socket.deliver(say.joined({ ref: again.ref, member: 77, how: 'gap' }));
  assert.deepEqual(again.h.socket.all('leave'), []);
  assert.equal((await again.joining).member, 77);
});

test('a reload sends the inputs that were never sent, once', async () => {
  const persist = storage(), before = await harness(), room = await before.join({}, { persist });
  before.socket.die();
  room.send('move');
  room.request('buy').catch(() => {});
  before.client.close();
  (await reload({ persist })).h.client.close(); // before the response
  const { h, joining, ref } = await reload({ persist });
  h.socket.deliver(say.joined({ ref, how: 'gap', token: 'tok2' }));
  const events = record(await joining);
  await h.clock.pass(0);
  assert.deepEqual([h.socket.last('input').payload, h.socket.last('request').payload, events.of('failed')], ['move', 'buy', []]);
  const next = await reload({ persist }); // the page has crashed
  next.h.socket.deliver(say.joined({ ref: next.ref, how: 'gap' }));
  assert.deepEqual(next.h.socket.inputs(), []);
});

test('an input that is sent after a save is not sent again', async () => {
  const persist = storage(), before = await harness(), room = await before.join({}, { persist });
  before.socket.die();
  room.send('move');
  room.save();
  await before.clock.pass(250);
  before.socket.up();
  before.socket.deliver(say.joined({ ref: before.socket.last('resume').ref, how: 'resumed' }));
  const { h, ref } = await reload({ persist });
  h.socket.deliver(say.joined({ ref, how: 'gap' }));
  assert.deepEqual([before.socket.inputs(), h.socket.inputs()], [[1], []]);
});

for (const [what, { acked, epoch, ended, lost }] of Object.entries({
  'without an ack': { lost: 1 },
  'that the room has applied': { acked: true, lost: 0 },
  'that a crash may have undone': { acked: true, epoch: 1001, lost: 1 },
  'of a membership that has ended': { ended: true, lost: 1 },
})) {
  test(`a reload reports ${lost} for an input ${what}`, async (t) => {
    t.mock.method(console, 'warn', () => {});
    const persist = storage(), before = await harness(), room = await before.join({}, { persist });
    if (ended) before.socket.die();
    room.send('move');
    if (acked) before.socket.deliver(say.ack(1, 0));
    before.client.close();
    const { h, joining, ref } = await reload({ persist });
    if (ended) h.socket.deliver(say.error({ ref, code: 305 }));
    h.socket.deliver(say.joined({ ref: h.socket.last('join')?.ref ?? ref, epoch }));
    await h.clock.pass(100); // the page adds its listeners late
    const events = record(await joining);
    await h.clock.pass(0);
    assert.deepEqual([events.of('failed').map((f) => f.reason), h.socket.inputs()], [Array(lost).fill('answer_lost'), []]);
  });
}

test('the next page completes a leave, behind the inputs', async () => {
  const persist = storage(), before = await harness(), room = await before.join({}, { persist });
  before.socket.die();
  room.send('loot');
  room.leave();
  before.client.close();
  const { h, ref } = await reload({ persist });
  h.socket.deliver(say.joined({ ref, how: 'gap' }));
  assert.deepEqual([h.socket.last('input').payload, h.socket.last('leave').n], ['loot', 2]);
});
