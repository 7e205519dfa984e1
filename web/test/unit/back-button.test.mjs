import assert from 'node:assert/strict';
import { test } from 'node:test';
import { harness, say, storage } from './gateway.mjs';

/** Returns a page whose membership a second page has resumed. */
async function leftBehind() {
  const page = new EventTarget(), persist = storage();
  globalThis.addEventListener = page.addEventListener.bind(page);
  const h = await harness();
  delete globalThis.addEventListener;
  const room = await h.join({ token: 'first' }, { persist });
  room.send('before');
  await (await harness()).join({ token: 'second' }, { persist });
  return { h, room, page, persist };
}

for (const [name, event] of [['lobby', 'gap'], ['match', 'led']]) {
  test(`a page that the back button restores plays on, after ${event}`, async () => {
    const { h, room, page } = await leftBehind();
    let told = 0;
    room.on(event, () => told++);
    page.dispatchEvent(Object.assign(new Event('pageshow'), { persisted: true }));
    await h.clock.pass(0);
    h.socket.up();
    const { ref, token, epoch } = h.socket.last('resume');
    assert.deepEqual([token, epoch], ['second', 0]);
    h.socket.deliver(say.joined({ ref, name, how: 'gap' }));
    room.send('after');
    assert.deepEqual(h.socket.all('input').map((f) => [f.n, f.payload]), [[1, 'after']]);
    assert.deepEqual([room.name, told], [name, 1]);
  });
}

test("a replaced page neither overwrites nor removes another page's token", async () => {
  const { h, page, persist } = await leftBehind(), saved = persist.getItem('limpet:arena/lobby');
  page.dispatchEvent(new Event('pagehide'));
  h.socket.deliver(say.left(302));
  assert.equal(h.events.of('left').length, 1);
  assert.equal(persist.getItem('limpet:arena/lobby'), saved);
});
