import assert from 'node:assert/strict';
import { test } from 'node:test';
import { harness, say, settle, storage } from './gateway.mjs';

const KEY = 'limpet:guest', OLD = 'a'.repeat(32), OTHER = 'b'.repeat(32);

/** Welcomes the client as a cluster with its own signature does, and returns the guest's secret. */
function admit(h, signature = 'signed') {
  h.socket.open();
  const secret = h.socket.last('hello').guest.split('.')[0];
  h.socket.deliver(say.welcome({ user: `guest~${secret}`, guest: `${secret}.${signature}` }));
  return secret;
}

const play = async (urls, options, signature) => admit(await harness({ urls, guest: true, ...options }), signature);
const promising = (s) => ({ getItem: async (k) => s.getItem(k), setItem: async (k, v) => s.setItem(k, v) });
const warnings = (t) => { const { mock } = t.mock.method(console, 'warn', () => {}); return () => mock.calls.map((c) => c.arguments[0]).join('\n'); };

function holding(token) {
  const s = storage();
  s.setItem(KEY, token);
  return s;
}

function inPage(t, localStorage = storage()) {
  const given = { document: new EventTarget(), localStorage, sessionStorage: storage() };
  Object.assign(globalThis, given);
  t.after(() => { for (const name in given) delete globalThis[name]; });
  return given;
}

test('each cluster on an origin has a guest of its own, under any of its names', async (t) => {
  const { sessionStorage } = inPage(t);
  for (const guest of [true, sessionStorage]) {
    const first = await play(['wss://a.example', 'wss://b.example'], { guest });
    for (const url of ['wss://c.example', 'wss://a.example:8443']) assert.notEqual(await play(url, { guest }), first);
    for (const urls of ['wss://www.A.example:443/ws?x', ['wss://d.example', 'wss://b.example'], 'wss://d.example']) assert.equal(await play(urls, { guest }), first);
    assert.equal(await play('wss://moved.example', { guest, cluster: 'a.example' }), first);
  }
});

test('listing two names together overwrites neither guest', async (t) => {
  inPage(t);
  await play('wss://a.example');
  const second = await play('wss://b.example');
  await play(['wss://a.example', 'wss://b.example']);
  assert.equal(await play('wss://b.example'), second);
});

test('a guest of 0.9.0 stays, and is withheld from other domains once its cluster is known', async (t) => {
  inPage(t, holding(`${OLD}.mine`));
  assert.equal(await play('wss://shared-it.example', {}, 'theirs'), OLD);
  assert.equal(await play('wss://eu.game.example', {}, 'mine'), OLD);
  assert.notEqual(await play('wss://new.example'), OLD);
  for (const url of ['wss://eu.game.example', 'wss://us.game.example', 'wss://shared-it.example']) assert.equal(await play(url), OLD);
});

test("a seat in sessionStorage is not presented to another game's server", async (t) => {
  inPage(t);
  const first = await harness({ urls: 'wss://a.example' });
  await first.join();
  first.client.close();
  for (const [urls, resumes] of [['wss://b.example', 0], ['wss://a.example', 1]]) {
    const h = await harness({ urls });
    h.client.join('arena', 'lobby').catch(() => {});
    h.socket.up();
    assert.equal(h.socket.all('resume').length, resumes, urls);
    h.client.close();
  }
});

test('an asynchronous storage keeps one guest, also for clients that start together', async () => {
  const kept = storage(), guest = promising(kept);
  const [first, second] = (await Promise.all([harness({ guest }), harness({ guest })])).map((h) => admit(h));
  await settle();
  assert.deepEqual([second, kept.getItem(KEY), admit(await harness({ guest }))], [first, `${first}.signed`, first]);
});

test('the client waits for an asynchronous storage that fails, hangs or returns an object', async (t) => {
  const warned = warnings(t);
  for (const broken of [() => Promise.reject(new Error('locked')), () => new Promise(() => {}), async () => ({ value: OLD })]) {
    const kept = holding(OLD), guest = { ...promising(kept), getItem: broken }, h = await harness({ guest });
    const joining = assert.rejects(h.client.join('arena', 'lobby', { timeout: 15_000 }), /cannot read the guest's storage/);
    await h.clock.pass(15_000);
    await joining;
    assert.deepEqual([h.sockets.length, kept.getItem(KEY)], [0, OLD]);
    Object.assign(guest, promising(kept));
    while (h.sockets.length === 0) await h.clock.pass(500);
    assert.equal(admit(h), OLD);
  }
  assert.match(warned(), /storage: locked/);
});

test('a storage that throws on reading is not overwritten', async (t) => {
  const warned = warnings(t), kept = holding(OLD);
  assert.notEqual(admit(await harness({ guest: { ...kept, getItem() { throw new Error('locked'); } } })), OLD);
  assert.equal(kept.getItem(KEY), OLD);
  assert.match(warned(), /temporary guest: locked/);
});

test('failed writes and an asynchronous storage for seats are reported', async (t) => {
  const warned = warnings(t), h = await harness({ guest: { getItem: async () => null, setItem: () => Promise.reject(new Error('full')) } });
  admit(h);
  await h.join({}, { persist: { ...promising(storage()), removeItem() {} } });
  assert.match(warned(), /cannot store the guest.*: full\n.*persist needs a synchronous storage/);
});

test('a redeemed code replaces the guest and ends its memberships, and a wrong one changes nothing', async (t) => {
  const guest = holding(OLD), h = await harness({ guest });
  admit(h);
  const room = await h.join();
  t.mock.method(globalThis, 'fetch', async (_, { body }) => (body === 'RIGHT' ? Response.json({ guest: OTHER }) : new Response('wrong', { status: 410 })));
  await assert.rejects(h.client.redeemGuestCode('WRONG'), { reason: 'bad_token' });
  assert.deepEqual([room.state, guest.getItem(KEY)], ['joined', `${OLD}.signed`]);
  const redeeming = h.client.redeemGuestCode('RIGHT');
  while (h.sockets.length === 1) await h.clock.pass(100);
  admit(h);
  await redeeming;
  assert.deepEqual([h.client.user, room.state, guest.getItem(KEY), h.socket.all('resume')], [`guest~${OTHER}`, 'left', `${OTHER}.signed`, []]);
});

test('a redeemed guest who cannot be stored is reported, and stored later', async (t) => {
  warnings(t);
  const kept = holding(OLD), guest = promising(kept), h = await harness({ guest });
  admit(h);
  await settle();
  assert.equal(h.client.guestStored, true);
  guest.setItem = () => Promise.reject(new Error('offline'));
  t.mock.method(globalThis, 'fetch', async () => Response.json({ guest: OTHER }));
  const redeeming = h.client.redeemGuestCode('RIGHT');
  while (h.sockets.length === 1) await h.clock.pass(100);
  admit(h);
  assert.deepEqual([await redeeming, h.client.guestStored], [{ stored: false }, false]);
  Object.assign(guest, promising(kept));
  await h.clock.pass(2_000);
  await settle();
  assert.deepEqual([h.client.guestStored, kept.getItem(KEY)], [true, `${OTHER}.signed`]);
});

test('a page learns that its storage is blocked', async (t) => {
  warnings(t);
  inPage(t, null);
  const h = await harness({ guest: true });
  admit(h);
  assert.equal(h.client.guestStored, false);
});

test('a tab follows the guest that another tab has redeemed', async (t) => {
  const { localStorage } = inPage(t), events = new EventTarget();
  globalThis.addEventListener = events.addEventListener.bind(events);
  t.after(() => { delete globalThis.addEventListener; });
  const h = await harness({ urls: 'wss://a.example', guest: true });
  const own = admit(h), room = await h.join();
  const changed = (oldValue) => events.dispatchEvent(Object.assign(new Event('storage'), { oldValue }));
  localStorage.setItem(`${KEY}:a.example`, OTHER);
  changed(null); // the storage was cleared, and that tab is a new guest
  assert.equal(room.state, 'joined');
  changed(`${own}.signed`);
  while (h.sockets.length === 1) await h.clock.pass(100);
  assert.deepEqual([admit(h), room.state], [OTHER, 'left']);
});

test('a client that is closed, as after the deletion of its user, can sign out', async (t) => {
  t.mock.method(globalThis, 'fetch', async () => Response.json({ guest: OTHER }));
  const guest = holding(OLD), h = await harness({ urls: 'wss://a.example', guest, accounts: true });
  await settle();
  admit(h);
  h.client.close();
  await h.client.signOut();
  assert.equal(await play('wss://a.example', { guest }), OTHER);
});

for (const [name, answer] of Object.entries({ 'its rooms confirm it': (h) => h.socket.deliver(say.left(300)), 'they are silent': (h) => h.clock.pass(1_000) })) {
  test(`a sign-out frees the seats before it reconnects: ${name}`, async (t) => {
    t.mock.method(globalThis, 'fetch', async () => Response.json({ guest: OTHER }));
    const h = await harness({ urls: 'wss://a.example', guest: holding(OLD) });
    await settle();
    admit(h);
    const room = await h.join(), signingOut = h.client.signOut();
    while (!h.socket.last('leave')) await h.clock.pass(1);
    assert.equal(h.sockets.length, 1);
    await answer(h);
    while (h.sockets.length === 1) await h.clock.pass(100);
    assert.deepEqual([admit(h), room.state], [OTHER, 'left']);
    await signingOut;
  });
}
