import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { test } from 'node:test';
import { harness, say, storage } from './gateway.mjs';

const KEY = 'limpet:guest', SECRET = /^[0-9a-f]{32}$/;
const presented = (h) => h.socket.last('hello').guest;

/** Welcomes the client as a gateway with guests does. */
function admit(h, signature = 'signed') {
  h.socket.open();
  const secret = presented(h).split('.')[0];
  h.socket.deliver(say.welcome({ user: `guest~${secret}`, guest: `${secret}.${signature}` }));
}

async function comeBack(h, signature) {
  h.socket.die();
  await h.clock.pass(250);
  admit(h, signature);
}

test('a guest keeps its newest token across connections and pages', async () => {
  const guest = storage(), h = await harness({ guest });
  admit(h);
  const secret = presented(h);
  assert.match(secret, SECRET);
  assert.equal(h.client.user, `guest~${secret}`);
  await comeBack(h, 'rotated');
  assert.equal(presented(h), `${secret}.signed`);
  const later = await harness({ guest });
  admit(later);
  assert.equal(presented(later), `${secret}.rotated`);
});

test('without the option, no guest token is sent', async () => {
  const h = await harness();
  h.socket.open();
  assert.equal(presented(h), undefined);
});

test('two tabs that each found the storage empty become one guest before they join', async () => {
  const shared = storage();
  let lags = true;
  const first = await harness({ guest: shared });
  const second = await harness({ guest: { ...shared, getItem: (k) => (lags ? null : shared.getItem(k)) } });
  lags = false;
  first.client.join('arena', 'lobby').catch(() => {});
  admit(first);
  assert.deepEqual([first.client.state, first.socket.all('join')], ['waiting', []]);
  admit(second);
  await first.clock.pass(250);
  admit(first);
  assert.equal(first.client.user, second.client.user);
  assert.equal(first.socket.all('join').length, 1);
});

test('a guest that plays stays the same when the storage changes, and does not restore it', async () => {
  for (const stored of [null, `${'a'.repeat(32)}.other`]) {
    const guest = storage(), h = await harness({ guest });
    admit(h);
    const { user } = h.client;
    if (stored) guest.setItem(KEY, stored);
    else guest.removeItem(KEY);
    await comeBack(h);
    assert.deepEqual([h.client.state, h.client.user, guest.getItem(KEY)], ['open', user, stored]);
  }
});

test('with blocked storage or an invalid stored token, a new guest lasts across reconnects', async () => {
  const blocked = () => { throw new Error('SecurityError'); };
  const holding = (value) => { const s = storage(); s.setItem(KEY, value); return s; };
  const invalid = ['', 'undefined', '{"a":1}', 'é'.repeat(32), `${'a'.repeat(32)}.${'b'.repeat(300)}`].map(holding);
  for (const guest of [true, { getItem: blocked, setItem: blocked }, { getItem: () => null, setItem: blocked }, ...invalid]) {
    const h = await harness({ guest });
    admit(h);
    const secret = presented(h);
    assert.match(secret, SECRET);
    await comeBack(h);
    assert.equal(presented(h), `${secret}.signed`);
    if (invalid.includes(guest)) assert.equal(guest.getItem(KEY), `${secret}.signed`);
  }
});

test('a signed-in player proves an earlier guest, and creates none', async () => {
  const guest = storage(), fresh = await harness({ guest, token: 'jwt' });
  fresh.socket.up({ user: 'ann' });
  assert.deepEqual([presented(fresh), guest.size(), fresh.client.user], [undefined, 0, 'ann']);
  admit(await harness({ guest }));
  const token = guest.getItem(KEY), h = await harness({ guest, token: 'jwt' });
  h.socket.up({ user: 'ann' });
  assert.deepEqual([presented(h), guest.getItem(KEY)], [token, token]);
});

test('a guest over the limit of its address waits as long as the gateway asks', async () => {
  const h = await harness({ guest: storage() }), text = 'too many new guests from this address: retry in 12 s';
  const joining = assert.rejects(h.client.join('arena', 'lobby', { timeout: 5_000 }), new RegExp(text));
  h.socket.open();
  h.socket.deliver(say.error({ code: 206, retry: 12_000, text }));
  h.socket.die(4006, text);
  await h.clock.pass(11_900);
  await joining;
  assert.equal(h.sockets.length, 1);
  await h.clock.pass(400);
  admit(h);
  assert.deepEqual([h.sockets.length, h.client.state], [2, 'open']);
});

test('fetch sends the credentials to gateways only', async (t) => {
  const guest = storage(), fetched = t.mock.method(globalThis, 'fetch', async () => new Response('[76561198000000001]'));
  admit(await harness({ guest }));
  const h = await harness({ urls: 'wss://game.example/ws', guest, token: async () => 'jwt' });
  const response = await h.client.fetch('/scores?top=3', { method: 'POST', headers: { Accept: 'text/plain' } });
  assert.deepEqual(await response.json(), ['76561198000000001']);
  const [url, { method, headers }] = fetched.mock.calls[0].arguments;
  assert.deepEqual([url, method], ['https://game.example/scores?top=3', 'POST']);
  assert.deepEqual(Object.fromEntries(headers), { accept: 'text/plain', authorization: 'Bearer jwt', 'limpet-guest': guest.getItem(KEY) });
  for (const other of ['//other.example/', 'http://game.example/', 'https://game.example:8443/']) await assert.rejects(h.client.fetch(other), TypeError);
  assert.equal(fetched.mock.callCount(), 1);
});

test('fetch does not follow a redirect with the secret of a guest', async (t) => {
  const listen = async (handle) => {
    const server = createServer(handle).listen(0, '127.0.0.1');
    t.after(() => { server.close(); server.closeAllConnections(); });
    await once(server, 'listening');
    return `127.0.0.1:${server.address().port}`;
  };
  const seen = [];
  const other = await listen((request, response) => { seen.push(request.headers['limpet-guest']); response.end(); });
  const gateway = await listen((_, response) => response.writeHead(302, { Location: `http://${other}/` }).end());
  const { client } = await harness({ urls: `ws://${gateway}/`, guest: storage() });
  for (const init of [undefined, { redirect: 'follow' }]) await assert.rejects(client.fetch('/out', init), TypeError);
  assert.equal((await client.fetch('/out', { redirect: 'manual' })).status, 302);
  assert.deepEqual(seen, []);

  const signedIn = await harness({ urls: `ws://${gateway}/`, token: 'jwt' });
  assert.equal((await signedIn.client.fetch('/out')).status, 200);
  assert.deepEqual(seen, [undefined]);
});

test("fetch follows redirects within the page's origin", async (t) => {
  const fetched = t.mock.method(globalThis, 'fetch', async () => 'response');
  globalThis.origin = 'https://game.example';
  delete globalThis.localStorage; // Node's warns when a page reads it
  t.after(() => { delete globalThis.origin; });
  await (await harness({ urls: 'wss://game.example/', guest: storage() })).client.fetch('/scores', { mode: 'cors' });
  const { mode, redirect } = fetched.mock.calls[0].arguments[1];
  assert.deepEqual([mode, redirect], ['same-origin', undefined]);
});
