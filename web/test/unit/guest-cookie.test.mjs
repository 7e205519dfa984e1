import assert from 'node:assert/strict';
import { test } from 'node:test';
import { harness, say, settle, storage } from './gateway.mjs';

const OLD = `${'a'.repeat(32)}.signed`;

/** Makes this process a page or a worker. The result is the gateway's route, which responds with failure if that is set. */
function inBrowser(t, globals = { document: new EventTarget(), localStorage: storage() }) {
  const given = { origin: 'https://a', ...globals }, route = { cookie: '', accepts: true, failure: null, warnings: [] };
  Object.assign(globalThis, given);
  t.after(() => { for (const name in given) delete globalThis[name]; });
  t.mock.method(console, 'warn', (text) => route.warnings.push(text));
  t.mock.method(globalThis, 'fetch', async (_, { headers }) => {
    if (route.failure) return route.failure();
    if (headers && route.accepts) route.cookie = headers['Limpet-Guest'];
    return Response.json({ guest: headers ? '' : route.cookie });
  });
  return route;
}

/** Welcomes the client's next connection, and returns the guest token of its hello. */
async function admit(h) {
  while (!h.socket || h.socket.readyState !== 0) await h.clock.pass(100);
  h.socket.open();
  const { guest } = h.socket.last('hello'), secret = guest?.slice(0, 32);
  h.socket.deliver(say.welcome({ user: `guest~${secret}`, guest: secret && `${secret}.signed` }));
  for (let i = 0; i < 5; i++) await settle();
  return guest;
}

const blocked = () => { throw new TypeError('Failed to fetch'); };

test('a page without options is a guest, who survives the clearing of its storage', async (t) => {
  const route = inBrowser(t), secret = await admit(await harness());
  globalThis.localStorage = storage();
  assert.equal(await admit(await harness()), `${secret}.signed`);
  assert.deepEqual(route.warnings, []);
  for (const options of [{ guest: false }, { token: 'jwt' }]) assert.equal(await admit(await harness(options)), undefined);
});

test('no new guest replaces the one in the cookie while the server is away or busy', async (t) => {
  const route = Object.assign(inBrowser(t), { cookie: OLD, failure: blocked }), h = await harness();
  h.client.join('arena', 'lobby').catch(() => {});
  await admit(h);
  assert.deepEqual([h.sockets[0].all('join'), h.client.user], [[], '']);
  route.failure = () => new Response('', { status: 503 });
  await h.clock.pass(5_000);
  route.failure = null;
  assert.equal(await admit(h), OLD);
});

for (const status of [200, 403, 404, 502]) {
  test(`a guest who is made after status ${status} gives way to the one in the cookie`, async (t) => {
    const route = Object.assign(inBrowser(t), { cookie: OLD, failure: () => new Response('<html>', { status }) }), h = await harness();
    await admit(h);
    const provisional = await admit(h);
    assert.deepEqual([h.client.state, await admit(await harness())], ['open', `${provisional}.signed`]);
    route.failure = null;
    await h.comeBack({ guest: `${provisional}.signed` });
    await settle();
    assert.deepEqual([route.cookie, await admit(await harness())], [OLD, OLD]);
  });
}

test('a guest who signs out is gone from the cookie too', async (t) => {
  const route = Object.assign(inBrowser(t), { cookie: OLD }), h = await harness(), next = 'b'.repeat(32);
  await admit(h);
  h.client.close();
  route.failure = () => new Response('', { status: 404 });
  await assert.rejects(h.client.signOut());
  route.failure = () => { route.failure = null; return Response.json({ guest: next }); };
  await h.client.signOut();
  globalThis.localStorage = storage();
  assert.equal(await admit(await harness()), next);
});

test('a page that may only open WebSockets still plays', async (t) => {
  const route = Object.assign(inBrowser(t), { failure: blocked }), h = await harness();
  await admit(h);
  await admit(h);
  assert.deepEqual([h.client.state, h.client.guestStored], ['open', true]);
  assert.match(route.warnings.join(), /cannot keep the guest in a cookie/);
});

for (const accepts of [true, false]) {
  test(`a worker ${accepts ? 'keeps its guest in the cookie' : 'without cookies says that it cannot keep its guest'}`, async (t) => {
    const route = Object.assign(inBrowser(t, { WorkerGlobalScope: Object }), { accepts });
    const h = await harness(), secret = await admit(h);
    assert.deepEqual([h.client.guestStored, route.warnings.length], [accepts, accepts ? 0 : 1]);
    assert.equal((await admit(await harness())).startsWith(secret), accepts);
  });
}

test('a guest counts as unplayed only during her first visit, and until she sends something', async (t) => {
  const guest = storage(), switches = [];
  t.mock.method(globalThis, 'fetch', async (url) => {
    if (url.includes('switch')) switches.push(url.endsWith('&unplayed'));
    return Response.json(url.includes('switch') ? {} : { switch: 'Ann' });
  });
  const visit = async () => { const h = await harness({ guest, confirmSwitch: () => true }); await admit(h); return h; };
  const first = await visit(), room = await first.join();
  await first.client.signInWith('/portal');
  await (await visit()).client.signInWith('/portal');
  room.send('move');
  await first.client.signInWith('/portal');
  assert.deepEqual(switches, [true, false, false]);
});
