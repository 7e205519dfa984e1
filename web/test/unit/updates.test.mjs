import assert from 'node:assert/strict';
import { beforeEach, test } from 'node:test';
import { harness, storage } from './gateway.mjs';

const HOUR = 3_600_000;
const built = (n) => ({ content: `v${n}`, 'data-page': `p${n}` });
const str8 = (s) => [s.length, ...Buffer.from(s)];
const documentOf = (page) => ({
  querySelector: () => ({ getAttribute: (name) => page[name] }),
  querySelectorAll: () => (page.scripts ?? []).map((src) => ({ getAttribute: () => src })),
});

let served;
beforeEach((t) => {
  t.mock.method(console, 'warn', () => {});
  Object.defineProperty(globalThis, 'sessionStorage', { value: storage(), configurable: true, writable: true });
  delete globalThis.localStorage; // Node's warns when a page reads it
  globalThis.location = new URL('https://game.example/');
  globalThis.DOMParser = class { parseFromString = documentOf; };
  globalThis.fetch = async () => ({ ok: served !== null, text: () => served });
});

/** Loads a page in the same tab. */
async function load(page, options) {
  globalThis.document = documentOf(page);
  const h = await harness(options);
  h.told = [];
  h.client.on('update', (update) => h.told.push(update));
  h.socket.up({ heartbeat: 10 * HOUR });
  h.wait = async () => { await h.clock.pass(130_000); return h.told.length; };
  h.announce = (current, hash = '') => { h.socket.deliver(Uint8Array.of(0x99, ...str8(current), ...str8(hash))); return h.wait(); };
  return h;
}

test('a page is told only when its own address serves the announced page', async () => {
  const h = await load(built(1), { types: { version: 'v0' } });
  assert.match(h.socket.last('hello').agent, / game-version\/v1 game-page\/p1$/);
  for (served of [built(1), built(0), null, { scripts: ['login.js'] }]) assert.equal(await h.announce('v2', 'p2'), 0);
  served = built(2);
  await h.wait();
  assert.deepEqual(h.told, [{ version: 'v2', reload: true }]);
});

test('a reload that brings the old page again is not repeated', async () => {
  served = built(2);
  for (const want of [1, 0, 0]) assert.equal(await (await load(built(1))).announce('v2', 'p2'), want);
});

test('without a storage, a reloaded page is not told', async (t) => {
  served = built(2);
  globalThis.sessionStorage = undefined;
  for (const [type, want] of [['navigate', 1], ['reload', 0]]) {
    t.mock.method(performance, 'getEntriesByType', () => [{ type }]);
    assert.equal(await (await load(built(1))).announce('v2', 'p2'), want);
  }
});

test('a page follows deploys and rollbacks', async () => {
  for (const [from, to] of [[1, 2], [2, 1], [1, 2], [2, 1]]) {
    served = built(to);
    assert.equal(await (await load(built(from))).announce(`v${to}`, `p${to}`), 1);
  }
});

test('a page elsewhere is recognized by its scripts, and cannot loop if they always differ', async () => {
  const told = [];
  for (let i = 0; i < 5; i++) {
    served = { scripts: [`main.${i}.js`] };
    const h = await load({ scripts: [...served.scripts, 'added-later.js'] }, { types: { version: '1' } });
    assert.equal(await h.announce('2'), 0);
    served = { scripts: [`main.${i + 1}.js`] };
    told.push(await h.wait());
  }
  assert.deepEqual(told, [1, 1, 1, 0, 0]);
});

test('a page below the minimum waits for the next one, which resumes its seat', async () => {
  for (let deploy = 0; deploy < 2; deploy++) {
    const h = await load(served = built(1));
    await h.join({}, { persist: true });
    h.socket.die(4507);
    assert.equal(await h.wait(), 0);
    served = built(2);
    assert.equal(await h.wait(), 1);
    const next = await load(served);
    await next.join({}, { persist: true });
    assert.ok(next.socket.last('resume'));
  }
});

test('an installed app is told at once', async () => {
  const h = await load(served = built(1), { installed: true });
  await h.announce('v2');
  assert.deepEqual(h.told, [{ version: 'v2', reload: false }]);
});
