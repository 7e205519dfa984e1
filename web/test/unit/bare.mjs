// node bare.mjs missing|forbidden: plays on a platform that has nothing but the language itself and timers.
import assert from 'node:assert/strict';
import { registerHooks } from 'node:module';
import process from 'node:process';
import globals from 'globals';

registerHooks({ resolve: (name, from, next) => next(name, name === 'react' ? { ...from, parentURL: import.meta.url } : from) });
await import('react');

for (const name of Object.keys(globals.browser)) {
  if (name in globals.es2022 || ['setTimeout', 'clearTimeout', 'console'].includes(name)) continue;
  delete globalThis[name];
  if (process.argv[2] === 'forbidden') Object.defineProperty(globalThis, name, { configurable: true, get() { throw new Error(`${name} is forbidden`); } });
}

await import('../../client/react.js');
const { connect } = await import('../../client/limpet.js');
const { harness, say, settle } = await import('./gateway.mjs');
const { Shown, struct, text } = await import('./states.mjs');

assert.throws(() => connect('ws://a/'), /pass one as options\.WebSocket/);
assert.throws(() => connect(), /want ws:\/\/HOST:PORT/);

const h = await harness({ urls: 'https://game.example:8443?a=1#b', env: undefined, backoff: { base: 0 } });
assert.equal(h.socket.url, 'wss://game.example:8443/?a=1');
h.socket.die();
while (h.sockets.length < 2) await settle();
const joining = h.client.join('chat', 'lobby', { data: 'Zoë 🦀', persist: true });
h.socket.up();
assert.ok(new Set(h.socket.last('hello').instance).size > 1);
assert.equal(h.socket.last('join').data, 'Zoë 🦀');
h.socket.deliver(say.joined({ ref: h.socket.last('join').ref }), say.state(6, 5_000, new Shown(struct({ name: text() })).whole({ name: '東京' })));
const room = await joining;
assert.equal(room.shared.name, '東京');
assert.ok(room.now() >= 5_000);
await assert.rejects(h.client.join('chat', 'other', { signal: { aborted: true } }), { name: 'AbortError' });
h.client.close();

delete globalThis.setTimeout;
assert.throws(() => connect('ws://a/', { WebSocket: class {} }), /define globalThis\.setTimeout/);
process.stdout.write('played');
