import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runInNewContext } from 'node:vm';
import { parseJSON } from '../../client/json.js';
import { payloadOf } from '../../client/payload.js';
import { harness, say } from './gateway.mjs';

const text = (data) => new TextDecoder().decode(payloadOf(data));

test('what JSON takes goes as JSON, null and its like too', () => {
  for (const v of [null, 0, false, true, -1.5, { a: null }, [1, [2]], { at: new Date(0) }, Object(5), Object.create(null), {}, []]) {
    assert.equal(text(v), JSON.stringify(v));
  }
  assert.equal(text({ n: new Uint8Array([7]) }), '{"n":[7]}');
  assert.equal(text(''), '');
  assert.equal(text('grüße 🐚'), 'grüße 🐚');
});

test('bytes go as they are, from wherever they lie, and are kept apart from their source', () => {
  const source = Uint8Array.of(0, 1, 2, 3, 4, 5, 6, 7);
  const want = { 'an ArrayBuffer': [source.buffer, 0, 8], 'a part': [source.subarray(2, 5), 2, 5], 'a DataView': [new DataView(source.buffer, 3, 2), 3, 5],
    'wider numbers': [new Uint16Array(source.buffer, 4, 1), 4, 6], 'a Buffer': [Buffer.from(source.buffer, 1, 3), 1, 4] };
  const copy = [...source];
  const got = Object.entries(want).map(([what, [data]]) => [what, payloadOf(data)]);
  const shared = new SharedArrayBuffer(2);
  new Uint8Array(shared).set([8, 9]);
  assert.deepEqual([...payloadOf(shared)], [8, 9]);
  assert.ok(payloadOf(shared).buffer instanceof ArrayBuffer);
  assert.deepEqual([...payloadOf(runInNewContext('Uint8Array.of(5, 6).buffer'))], [5, 6], 'of another window');
  source.fill(99);
  for (const [what, bytes] of got) assert.deepEqual([...bytes], copy.slice(want[what][1], want[what][2]), what);
});

test('what JSON would leave out without a word is refused by name', () => {
  const cyclic = {};
  cyclic.self = cyclic;
  for (const [data, message] of [
    [undefined, /^undefined can't be sent/], [() => {}, /^a function can't be sent/], [Symbol('x'), /^a symbol can't be sent/], [5n, /^a bigint can't be sent/],
    [new Blob(['x']), /^a Blob can't be sent: want its bytes: await blob\.arrayBuffer\(\)/], [{ photo: new Blob(['x']) }, /^a Blob can't be sent \(photo\)/],
    [new Map([[1, 2]]), /^a Map/], [{ seen: new Set() }, /^a Set.*\(seen\)/], [Promise.resolve(1), /^a Promise can't be sent: want its result/],
    [new Error('x'), /^an Error/], [{ raw: new ArrayBuffer(1) }, /^an ArrayBuffer.*\(raw\)/], [new Event('click'), /^an Event/], [cyclic, /circular/],
  ]) assert.throws(() => payloadOf(data), (err) => err instanceof TypeError && message.test(err.message), String(message));
});

test('no integer is rounded, in either direction', () => {
  const sent = payloadOf({ ids: [5n, -(2n ** 53n), 2n ** 64n - 1n], bytes: Uint8Array.of(1, 2) });
  assert.equal(Buffer.from(sent).toString(), '{"ids":[5,"-9007199254740992","18446744073709551615"],"bytes":[1,2]}');
  for (const [text, want] of [
    ['76561198000000001', '76561198000000001'], ['[-9007199254740993,9007199254740991]', ['-9007199254740993', 9007199254740991]],
    ['{"id":76561198000000000\t,"seed":5\t,"gold":76561198000000000}', { id: '76561198000000000', seed: '5', gold: 76561198000000000 }],
    ['[0.30000000000000004,12345678901234567e3,1.5\t,123456789012345678901234]', [0.30000000000000004, Number('12345678901234567e3'), 1.5, Number('123456789012345678901234')]],
    ['{"76561198000000001":"\\" 76561198000000001 \\\\","n":76561198000000001}', { '76561198000000001': '" 76561198000000001 \\', n: '76561198000000001' }],
  ]) assert.deepEqual(parseJSON(text), want, text);
});

test('an input that is refused takes no number; an empty one is none that was forgotten', async () => {
  const h = await harness();
  const room = await h.join();
  for (const data of [undefined, new Blob([]), 1n]) assert.throws(() => room.send(data), TypeError);
  assert.deepEqual([room.send(null), room.send()], [1, 2]);
  assert.deepEqual(h.socket.all('input').map((f) => f.payload), ['null', '']);
});

test('memory that a game fills anew for each input is sent again as it was', async () => {
  const h = await harness();
  const room = await h.join();
  const view = new DataView(new ArrayBuffer(1));
  for (const c of 'abc') { view.setUint8(0, c.charCodeAt(0)); room.send(view); }
  await h.comeBack();
  h.socket.deliver(say.joined({ ref: h.socket.last('resume').ref, how: 'resumed' }));
  assert.equal(h.socket.all('input').map((f) => f.payload).join(''), 'abc');
});

test('a name that no gateway takes is refused at once, in words', async () => {
  const { client } = await harness();
  for (const [kind, name, options, message] of [
    ['chat', 'Zürich', {}, /room name "Zürich": 'ü' is not allowed: want a-z, A-Z, 0-9/], ['chat', 'tide 🐚', {}, /' ' is not allowed/], ['chat', '🐚', {}, /'🐚' is not allowed/],
    ['Chat', 'hall', {}, /kind "Chat": 'C' is not allowed/], ['chat', 'x'.repeat(65), {}, /room name of 65 characters: want 1 to 64/],
    ['chat', '', { mode: 'create' }, /room name of 0 characters/], ['chat', 'hall', { mode: 'any' }, /mode any takes no room name/],
  ]) await assert.rejects(client.join(kind, name, options), (err) => err.reason === 'bad_request' && message.test(err.text), String(message));
});
