import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '../../client/limpet.js';
import { Clock, harness, say, settle, storage } from './gateway.mjs';

test('the back-off is jittered, doubles, and starts anew after a stable time', async () => {
  const h = await harness();
  const waits = [];
  h.client.on('waiting', (w) => waits.push(w.ms));
  for (let i = 0; i < 8; i++) { h.socket.die(); await h.clock.pass(waits.at(-1)); }
  assert.deepEqual(waits, [125, 250, 500, 1000, 2000, 4000, 5000, 5000]);
  h.socket.up();
  await h.clock.pass(8_000);
  h.socket.deliver(say.pong(0));
  await h.clock.pass(4_000);
  h.socket.die();
  assert.equal(waits.at(-1), 0);
});

test('addresses take turns', async () => {
  const h = await harness({ urls: ['ws://a/', 'ws://b/'] });
  h.socket.die();
  await h.clock.pass(1_000);
  h.socket.die();
  await h.clock.pass(1_000);
  assert.deepEqual(h.sockets.map((s) => s.url), ['ws://b/', 'ws://a/', 'ws://b/'], 'from a random one on');
});

test('wake tries at once, and probes a connection that may be dead', async () => {
  const h = await harness({ backoff: { base: 60_000, cap: 60_000 } });
  h.socket.die();
  h.client.wake();
  await settle();
  assert.equal(h.sockets.length, 2);
  h.socket.up();
  h.client.wake();
  await h.clock.pass(2_100);
  assert.ok(h.sockets[1].closed, 'nothing was heard after the probe');
});

test('go away: at a moment of its own, then elsewhere without a further wait', async () => {
  const h = await harness({ urls: ['ws://a/', 'ws://b/'] });
  await h.join();
  h.answerPings();
  h.socket.deliver(say.goAway(1000, 2000));
  await h.clock.pass(1_900);
  assert.equal(h.sockets.length, 1);
  await h.clock.pass(101);
  assert.equal(h.sockets.length, 2);
  assert.equal(h.socket.url, 'ws://a/');
  h.socket.up();
  assert.ok(h.socket.last('resume'));
});

test('close codes from 4500 on end it; those below come back', async () => {
  const h = await harness();
  await h.join();
  h.socket.die(4004);
  assert.equal(h.client.state, 'waiting');
  await h.clock.pass(250);
  h.socket.up();
  let closed = null;
  h.client.on('closed', (c) => { closed = c; });
  h.socket.die(4502, 'token');
  assert.deepEqual(closed, { code: 4502, reason: 'not_authorized', text: 'token', retryMs: 0 });
  assert.equal(h.events.of('left')[0].code, 4502);
  await h.clock.pass(60_000);
  assert.equal(h.sockets.length, 2);
});

test('no welcome in time is a failed attempt', async () => {
  const h = await harness({ helloMs: 1_000 });
  h.socket.open();
  await h.clock.pass(1_000);
  assert.ok(h.sockets[0].closed);
  assert.equal(h.client.state, 'waiting');
});

test('a token function that fails is an attempt that failed', async () => {
  let n = 0;
  const h = await harness({ token: () => { n += 1; if (n === 1) throw new Error('login'); return `t${n}`; } });
  assert.equal(h.sockets.length, 0);
  await h.clock.pass(250);
  h.socket.open();
  assert.equal(h.socket.sent[0].token, 't2');
});

test('an attempt that never opens says what it may be', async () => {
  const h = await harness();
  const whys = [];
  h.client.on('waiting', ({ why }) => whys.push(why));
  h.socket.die();
  await h.clock.pass(250);
  h.socket.open();
  h.socket.die();
  assert.match(whys[0], /no gateway answers, or it does not allow this origin/);
  assert.equal(whys[1], 'closed');
});

test('a server that does not speak the protocol is no gateway', async () => {
  const h = await harness();
  h.socket.protocol = '';
  h.socket.open();
  assert.ok(h.sockets[0].closed);
  assert.equal(h.client.state, 'waiting');
});

test('a URL may be relative to the page; another is refused at once', async () => {
  globalThis.location = { href: 'https://game.example/play#lobby' };
  try {
    assert.deepEqual(connect(undefined, { WebSocket: class {}, env: new Clock().env }).urls, ['wss://game.example/']);
    const options = { token: 'ticket', WebSocket: class {}, env: new Clock().env }, client = connect(options);
    assert.deepEqual([client.urls, client.options], [['wss://game.example/'], options]);
    assert.deepEqual((await harness({ urls: ['/', 'http://a:1/x#y'] })).client.urls, ['wss://game.example/', 'ws://a:1/x']);
  } finally {
    delete globalThis.location;
  }
  for (const urls of ['', '/', 'ftp://a/', 'ws://', ['ws://a/', 'b']]) await assert.rejects(harness({ urls }), /want ws:\/\/HOST:PORT/);
});

test('a client that is closed does not wait for the gateway to go', async () => {
  const h = await harness();
  h.socket.up();
  h.socket.deliver(say.goAway(30_000, 0));
  h.client.close();
  assert.equal(h.clock.timers.size, 0);
});

test('a WebSocket that says an error and nothing else has failed', async () => {
  const h = await harness({ urls: ['ws://a/', 'ws://b/'] });
  const whys = [];
  h.client.on('waiting', ({ why }) => whys.push(why));
  h.socket.onerror({ message: 'connect ECONNREFUSED 127.0.0.1:1' });
  await h.clock.pass(250);
  assert.equal(h.sockets.length, 2);
  assert.deepEqual(whys, ['no gateway answers: connect ECONNREFUSED 127.0.0.1:1']);
  h.socket.up();
  h.socket.onerror({});
  assert.equal(h.client.state, 'open', 'a close may follow, with its code');
  await h.clock.pass(1_000);
  assert.equal(h.client.state, 'waiting');
});

test('a gateway that does not answer at all is left for another, with more patience each time', async () => {
  const h = await harness({ urls: ['ws://a/', 'ws://b/'], backoff: { base: 0 } });
  const tried = [];
  for (let i = 0; i < 4; i++) {
    const { length } = h.sockets, began = h.clock.time;
    while (h.sockets.length === length) await h.clock.pass(100);
    tried.push(Math.round((h.clock.time - began) / 1_000));
  }
  assert.deepEqual(tried, [5, 10, 15, 15]);
});

test('a token function that never answers is asked again, and an answer that comes late is taken', async () => {
  const answers = [];
  const h = await harness({ token: () => new Promise((resolve, reject) => { answers.push({ resolve, reject }); }) });
  const whys = [];
  h.client.on('waiting', ({ why }) => whys.push(why));
  await h.clock.pass(10_000);
  assert.match(whys[0], /token function has not returned for 10 s/);
  await h.clock.pass(250);
  assert.equal(answers.length, 2);
  answers[0].resolve('slow');
  await settle();
  h.socket.open();
  assert.equal(h.socket.sent[0].token, 'slow');
  answers[1].resolve('unused');
  await settle();
  h.socket.die();
  await h.clock.pass(250);
  assert.equal(answers.length, 2, 'what came meanwhile is as good');
  h.socket.open();
  assert.equal(h.socket.sent[0].token, 'unused');
  h.socket.die();
  await h.clock.pass(500);
  answers[2].reject();
  await h.clock.pass(2_000);
  assert.equal(answers.length, 4, 'one that fails without a word is asked again too');
});

/** Makes this a page of an origin whose plain requests are answered by fn. */
function page(t, origin, fn) {
  const real = globalThis.fetch;
  globalThis.origin = origin;
  globalThis.fetch = async (url, options) => fn(String(url), options);
  t.after(() => { delete globalThis.origin; globalThis.fetch = real; });
}
const json = (value) => ({ json: async () => value });

test('a page whose origin no gateway allows hears that from its joins', async (t) => {
  const asked = [];
  let allowed = false;
  page(t, 'https://play.example', (url) => { asked.push(url); return json({ protocol: 'limpet.v1', allowed }); });
  const persist = storage();
  persist.setItem('limpet:arena/lobby', JSON.stringify({ token: '01', name: 'lobby', data: '' }));
  const h = await harness({ urls: ['wss://a/ws?x=1', 'wss://b/'] });
  const errors = [];
  h.client.on('error', (e) => errors.push(e.reason));
  const joining = h.client.join('arena', 'lobby', { persist });
  const listing = h.client.rooms('arena'), unseen = [];
  h.client.watch('arena', {}, () => {}, (err) => unseen.push(err.reason));
  joining.catch(() => {});
  listing.catch(() => {});
  h.socket.die();
  await h.clock.pass(250);
  assert.deepEqual(errors, [], 'the other may let it in');
  h.socket.die();
  await settle();
  await assert.rejects(joining, { reason: 'unauthorized', retryable: false, text: /does not allow the origin https:\/\/play\.example.*--origins https:\/\/play\.example/ });
  await assert.rejects(listing, { reason: 'unauthorized' });
  await assert.rejects(h.client.join('arena', 'lobby'), { reason: 'unauthorized' });
  assert.deepEqual([errors, unseen], [['unauthorized'], ['unauthorized']]);
  assert.deepEqual(asked.toSorted(), ['https://a/ws?x=1&limpet-origin=https%3A%2F%2Fplay.example', 'https://b/?limpet-origin=https%3A%2F%2Fplay.example']);
  assert.equal(persist.size(), 1, 'the place may still be there');
  allowed = true; // and the next attempt gets in
  await h.clock.pass(1_000);
  h.socket.up();
  await h.join();
});

test('what is no refusal is waited out, and its reason told', async (t) => {
  let answer = () => json({ protocol: 'limpet.v1', allowed: true });
  page(t, 'https://play.example', (url, options) => answer(url, options));
  const h = await harness();
  const whys = [];
  h.client.on('waiting', ({ why }) => whys.push(why));
  const joining = h.client.join('arena', 'lobby');
  const fail = async () => { h.socket.die(); await h.clock.pass(10_000); };
  await fail();
  answer = (url, { mode }) => { if (mode !== 'no-cors') throw new TypeError('Failed to fetch'); return {}; };
  await fail();
  answer = () => { throw new TypeError('Failed to fetch'); };
  await fail();
  await fail();
  for (const [i, what] of [/does not allow this origin/, /responds, but the WebSocket fails/, /is not a gateway, or does not allow the origin/, /^no gateway answers at ws:\/\/a\/$/].entries()) assert.match(whys[i], what);
  h.socket.up();
  h.socket.deliver(say.joined({ ref: h.socket.last('join').ref }));
  assert.equal((await joining).state, 'joined');
});

test('a WebSocket that can’t be made from here is a refusal', async () => {
  class Insecure { constructor() { throw new Error('an insecure WebSocket may not be made from a secure page'); } }
  const h = await harness({ WebSocket: Insecure });
  await assert.rejects(h.client.join('arena', 'lobby'), { reason: 'unauthorized', text: /^ws:\/\/a\/: an insecure WebSocket/ });
});

test('players of gateways that restart in turn are not all on one in the end', async () => {
  const urls = ['ws://a/', 'ws://b/', 'ws://c/', 'ws://d/', 'ws://e/'];
  let seed = 5;
  const random = () => { seed = (seed * 1103515245 + 12345) % 2 ** 31; return seed / 2 ** 31; };
  const players = [];
  for (let i = 0; i < 500; i++) {
    const clock = new Clock();
    clock.env.random = random;
    players.push(await harness({ clock, urls }));
    players[i].socket.up();
  }
  for (const url of urls) {
    for (const h of players.filter((p) => p.socket.url === url)) {
      h.socket.die(4000);
      while (h.socket.closed || h.socket.readyState === 3) await h.clock.pass(1_000);
      assert.notEqual(h.socket.url, url, 'not there again');
      h.socket.up();
    }
  }
  const on = urls.map((url) => players.filter((p) => p.socket.url === url).length);
  assert.ok(Math.max(...on) < 250, `${on} players`);
});

test('attempts that fail go round: each gateway once before one comes again', async () => {
  const h = await harness({ urls: ['ws://a/', 'ws://b/', 'ws://c/'], backoff: { base: 0 } });
  for (let i = 0; i < 8; i++) { h.socket.die(); await h.clock.pass(0); }
  const tried = h.sockets.map((s) => s.url);
  for (const round of [0, 3, 6]) assert.equal(new Set(tried.slice(round, round + 3)).size, 3, tried.join(' '));
  assert.ok(tried.every((url, i) => url !== tried[i + 1]));
});
