import assert from 'node:assert/strict';
import { test } from 'node:test';
import { harness, say, settle, storage } from './gateway.mjs';

const SESSION = '00112233445566778899aabbccddeeff.ann.1.signature';

/** A client without rooms, whose HTTP requests wait for the test. */
async function idle(t, { connects = true } = {}) {
  const h = await harness({ accounts: true, guest: storage() }), { socket } = h;
  h.requests = [];
  t.mock.method(globalThis, 'fetch', (url, init) => new Promise((resolve, reject) => {
    init.signal?.addEventListener('abort', () => reject(init.signal.reason));
    h.requests.push({ ...init, reject, respond: (value, status) => resolve(Response.json(value, { status })) });
  }));
  h.silence = () => { socket.tap = null; };
  socket.tap = (f) => { if (f.is === 'ping') queueMicrotask(() => socket.deliver(say.pong(f.echo))); };
  if (connects) {
    socket.up();
    await h.clock.pass(60_000);
  }
  return h;
}

/** Starts a call on a path that has just died, and returns it with its two requests. */
async function repeated(h, call) {
  h.silence();
  const result = call();
  await h.clock.pass(1_000);
  assert.equal(h.requests.length, 2);
  return [result, ...h.requests];
}

test('a sign-in is repeated when its path dies, and the client reconnects with the session', async (t) => {
  const h = await idle(t), [result, first, second] = await repeated(h, () => h.client.signInWith('/auth/steam', { body: 'proof' }));
  assert.deepEqual([second.body, [...second.headers]], ['proof', [...first.headers]]);
  second.respond({ guest: SESSION });
  await h.clock.pass(500);
  h.socket.up();
  assert.deepEqual([await result, h.socket.last('hello').guest, first.signal.aborted, second.signal.aborted], [true, SESSION, true, false]);
});

test('the first request may still succeed after its repetition has failed', async (t) => {
  for (const fail of [(request) => request.respond('spent', 410), (request) => request.reject(new Error('offline'))]) {
    const h = await idle(t), [result, first, second] = await repeated(h, () => h.client.fetch('/scores'));
    fail(second);
    await h.clock.pass(4_000);
    first.respond('scores');
    assert.equal((await result).status, 200);
  }
});

test('otherwise the rejection is the result', async (t) => {
  const h = await idle(t), [result, , second] = await repeated(h, () => h.client.redeemGuestCode('spent'));
  second.respond('no such code', 410);
  await Promise.all([assert.rejects(result, { code: 109 }), h.clock.pass(5_000)]);
});

test("neither a slow route nor a call with an effect is repeated", async (t) => {
  const h = await idle(t);
  h.client.fetch('/slow');
  await h.clock.pass(25_000);
  h.requests[0].respond('');
  h.client.fetch('/buy', { method: 'POST' });
  h.client.createGuestCode();
  await settle();
  h.socket.die();
  await h.clock.pass(25_000);
  assert.equal(h.requests.length, 3);
});

test("without a connection a call is repeated a few times, and the caller's signal ends all of them", async (t) => {
  const h = await idle(t, { connects: false }), caller = new AbortController();
  const result = h.client.fetch('/scores', { signal: caller.signal });
  await h.clock.pass(120_000);
  assert.equal(h.requests.length, 5);
  caller.abort();
  await assert.rejects(result, { name: 'AbortError' });
  h.client.close();
  assert.equal(h.clock.timers.size, 0);
});
