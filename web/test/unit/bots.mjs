// node bots.mjs: plays one bot after another, with the globals that Node has.
import assert from 'node:assert/strict';
import { harness, say, settle, storage } from './gateway.mjs';

const secrets = new Set();
for (const guest of [undefined, undefined, true, true, storage(), storage()]) {
  const h = await harness({ guest }), joining = h.client.join('arena', 'lobby');
  await settle();
  h.socket.up();
  await settle();
  assert.equal(h.socket.last('resume'), undefined);
  if (guest) secrets.add(h.socket.last('hello').guest);
  h.socket.deliver(say.joined({ ref: h.socket.last('join').ref }));
  await joining;
  h.client.close();
}
assert.equal(secrets.size, 4);
assert.equal(sessionStorage.length, 0);
process.stdout.write('played');
