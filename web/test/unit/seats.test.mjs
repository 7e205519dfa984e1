import assert from 'node:assert/strict';
import { test } from 'node:test';
import { harness, say } from './gateway.mjs';

/** Gives the test a page with a sessionStorage, whose entries are its properties as in a browser. */
function inTab(t) {
  globalThis.document = {};
  delete globalThis.localStorage; // Node's warns when a page reads it
  globalThis.sessionStorage = Object.create({
    getItem(key) { return this[key] ?? null; },
    setItem(key, value) { this[key] = value; },
    removeItem(key) { delete this[key]; },
  });
  t.after(() => { delete globalThis.sessionStorage; delete globalThis.document; });
}

/** Joins with a new client, which is given a token. Its property resumed is the token that it has presented, if any. */
async function visit(token, ...args) {
  const h = await harness(), joining = h.client.join(...args);
  h.socket.up();
  const request = h.socket.last('resume') ?? h.socket.last('join') ?? h.socket.last('find');
  h.socket.deliver(say.joined({ ref: request.ref, token }));
  return Object.assign(h, { room: await joining, resumed: request.token });
}

const close = (...all) => { for (const h of all) h.client.close(); };

test('a reload keeps the seat without an option, until the player leaves', async (t) => {
  inTab(t);
  close(await visit('first', 'arena'));
  const h = await visit('second', 'arena');
  assert.equal(h.resumed, 'first');
  h.room.leave();
  close(h);
  assert.equal((await visit('third', 'arena')).resumed, undefined);
});

test('persist: false neither stores nor resumes', async (t) => {
  inTab(t);
  close(await visit('kept', 'arena'));
  const bot = await visit('bot', 'arena', '', { persist: false });
  close(bot);
  assert.deepEqual([bot.resumed, (await visit('next', 'arena')).resumed], [undefined, 'kept']);
});

test('two clients of one page each keep a seat of their own', async (t) => {
  inTab(t);
  const both = async () => [await visit('left', 'arena', 'lobby'), await visit('right', 'arena', 'lobby')];
  const before = await both();
  assert.deepEqual(before.map((h) => h.resumed), [undefined, undefined]);
  close(...before);
  assert.deepEqual((await both()).map((h) => h.resumed), ['left', 'right']);
});

test('each join of a page finds its own seat, in any order', async (t) => {
  inTab(t);
  const play = (name) => visit(name, 'arena', 'lobby', { data: name });
  close(await play('ann'), await play('bob'));
  assert.deepEqual([(await play('bob')).resumed, (await play('ann')).resumed], ['bob', 'ann']);
});

test('a seat that a transfer has given comes back by name, with any data', async (t) => {
  inTab(t);
  const h = await visit('first', 'arena', 'lobby', { data: 'knight' });
  h.socket.deliver(say.led({ handle: 5, kind: 'match', name: 'x7', token: 'led' }));
  close(h);
  close(await visit('second', 'match', 'x7'));
  assert.equal((await visit('third', 'match', 'x7')).resumed, 'second');
});

test('a seat that was taken while the last one was being left is found again', async (t) => {
  inTab(t);
  const first = await visit('old', 'arena');
  first.room.leave();
  close(await visit('new', 'arena'), first);
  assert.equal((await visit('next', 'arena')).resumed, 'new');
});

test('quick play with another filter does not lead to the old room', async (t) => {
  inTab(t);
  close(await visit('gold', 'arena', '', { filter: { pool: 'gold' } }));
  assert.equal((await visit('silver', 'arena', '', { filter: { pool: 'silver' } })).resumed, undefined);
  assert.equal((await visit('again', 'arena', '', { filter: { pool: 'gold' } })).resumed, 'gold');
});

test('a reload finds the seat by the name of a room that quick play or a transfer has chosen', async (t) => {
  inTab(t);
  close(await visit('found', 'arena'));
  assert.equal((await visit('watching', 'arena', 'lobby', { mode: 'spectate' })).resumed, undefined);
  const named = await visit('named', 'arena', 'lobby');
  assert.equal(named.resumed, 'found');
  named.socket.deliver(say.led({ handle: 5, kind: 'match', name: 'x7', token: 'led' }));
  assert.equal((await visit('other', 'match', 'x7', { persist: true })).resumed, undefined, 'it is still in use');
  close(named);
  assert.equal((await visit('last', 'match', 'x7')).resumed, 'led');
});

/** Like visit, in a page that gets the events of its window from the method fire. */
async function visitInPage(...args) {
  const page = new EventTarget();
  globalThis.addEventListener = page.addEventListener.bind(page);
  const h = await visit(...args);
  delete globalThis.addEventListener;
  return Object.assign(h, { fire: (event) => page.dispatchEvent(Object.assign(new Event(event), { persisted: true })) });
}

/** Runs fn in a new page that has a copy of the tab's storage. */
async function inCopy(fn) {
  const original = globalThis.sessionStorage;
  globalThis.sessionStorage = Object.assign(Object.create(Object.getPrototypeOf(original)), original);
  try { return await fn(); } finally { globalThis.sessionStorage = original; }
}

const nextPageResumes = (name = '') => inCopy(async () => (await visit('next', 'arena', name)).resumed);

test('a copy of a tab resumes nothing, but the page after it does', async (t) => {
  inTab(t);
  const h = await visitInPage('first', 'arena');
  assert.deepEqual([await nextPageResumes(), await nextPageResumes('lobby')], [undefined, undefined]);
  h.fire('pagehide');
  h.room.save(); // as when a frame arrives late
  assert.deepEqual([await nextPageResumes(), await nextPageResumes('lobby')], ['first', 'first']);
  h.fire('pageshow');
  assert.equal(await nextPageResumes(), undefined, 'the back button has restored the page');
});

test('a page that is still resuming has its seat to itself', async (t) => {
  inTab(t);
  close(await visit('first', 'arena'));
  (await harness()).client.join('arena');
  assert.equal(await nextPageResumes(), undefined);
});

test("a copy that is reloaded before it has joined does not get the original's seat", async (t) => {
  inTab(t);
  await visit('first', 'arena');
  await inCopy(async () => {
    const copy = await harness();
    copy.client.join('arena').catch(() => {});
    close(copy);
    assert.equal(await nextPageResumes(), undefined);
  });
});

test('a tab that the browser has discarded resumes its seat', async (t) => {
  inTab(t);
  await visit('first', 'arena');
  globalThis.document = { wasDiscarded: true };
  t.after(() => { delete globalThis.document; });
  const h = await inCopy(async () => {
    const next = await harness({ guest: false });
    next.client.join('arena');
    return next;
  });
  h.socket.up();
  assert.equal(h.socket.last('resume').token, 'first');
});

for (const event of ['waiting', 'dropped']) {
  test(`a client that a listener of ${event} closes reports nothing more`, async () => {
    const h = await harness(), seen = [];
    await h.join();
    h.client.on(event, () => h.client.close());
    for (const name of ['waiting', 'dropped', 'closed']) h.client.on(name, () => seen.push(name));
    h.socket.die();
    await h.clock.pass(60_000);
    assert.deepEqual([seen.at(-1), h.sockets.length], ['closed', 1]);
  });
}
