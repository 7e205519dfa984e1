import assert from 'node:assert/strict';
import { test } from 'node:test';
import { harness, say, storage } from './gateway.mjs';

/** Makes this process a page. It returns a function that opens a client with a room, and can ask whether its guest is unplayed. */
function inPage(t, { hasBeenActive = false, activeElement } = {}) {
  const given = { window: new EventTarget(), document: { activeElement }, navigator: { userActivation: { hasBeenActive } }, localStorage: storage() };
  for (const [name, value] of Object.entries(given)) {
    const before = Object.getOwnPropertyDescriptor(globalThis, name);
    Object.defineProperty(globalThis, name, { value, configurable: true });
    t.after(() => (before ? Object.defineProperty(globalThis, name, before) : delete globalThis[name]));
  }
  let unplayed;
  t.mock.method(globalThis, 'fetch', async (url) => {
    if (url.includes('switch')) unplayed = url.endsWith('&unplayed');
    return Response.json(url.endsWith('/portal') ? { switch: 'Ann' } : { guest: '' });
  });
  return async () => {
    const h = await harness({ confirmSwitch: () => true });
    while (!h.socket) await h.clock.pass(100);
    h.socket.open();
    h.socket.deliver(say.welcome({ user: 'guest~a', guest: `${h.socket.last('hello').guest.slice(0, 32)}.signed` }));
    return { client: h.client, room: await h.join(), isUnplayed: () => h.client.signInWith('/portal').then(() => unplayed) };
  };
}

const fire = (...events) => { for (const event of events) globalThis.window.dispatchEvent(new Event(event)); };
const requests = { request: ({ room }) => { room.request('rank').catch(() => {}); }, fetch: ({ client }) => client.fetch('/rank') };

for (const [name, request] of Object.entries(requests)) {
  for (const [events, unplayed] of [[[], true], [['pointerdown', 'pointercancel'], true], [['pointerdown'], false], [['keydown'], false], [['click'], false]]) {
    test(`a ${name} after ${events.join(' and ') || 'no action'} is ${unplayed ? 'not ' : ''}play`, async (t) => {
      const page = await inPage(t)();
      fire(...events);
      await request(page);
      fire('click'); // on the button that signs in
      assert.equal(await page.isUnplayed(), unplayed);
    });
  }
}

for (const [where, how] of [['before the client connects', { hasBeenActive: true }], ['in a frame', { activeElement: { tagName: 'IFRAME' } }]]) {
  test(`a request after an action ${where} is play`, async (t) => {
    const page = await inPage(t, how)();
    requests.request(page);
    assert.equal(await page.isUnplayed(), false);
  });
}

test('an input is play without any action', async (t) => {
  const page = await inPage(t)();
  page.room.send('tilt');
  assert.equal(await page.isUnplayed(), false);
});

test('a guest whom a second tab has found may have played there', async (t) => {
  const open = inPage(t), first = await open(), second = await open();
  assert.deepEqual([await first.isUnplayed(), await second.isUnplayed()], [false, false]);
});
