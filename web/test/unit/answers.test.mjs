// Runs the named JavaScript blocks of docs/guides.
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { harness, say, settle } from './gateway.mjs';
import { map, number, Shown, struct } from './states.mjs';

const guides = new URL('../../../docs/guides/', import.meta.url);
const pages = readdirSync(guides).map((name) => readFileSync(new URL(name, guides), 'utf8')).join('\n');

/** Runs the code under a name, with variables of the page that it stands in, and returns what it makes. */
function run(name, variables, makes) {
  const code = pages.split(`\n\`\`\`js ${name}\n`)[1].split('\n```\n')[0];
  return new Function(...Object.keys(variables), `return (async () => { ${code}\nreturn { ${makes} }; })();`)(...Object.values(variables));
}

test('friends get into the same room by a link', async () => {
  const location = new URL('https://game.example/'), names = [];
  for (const h of [await harness(), await harness()]) {
    h.socket.up();
    const joining = run('friends.js', { client: h.client, location }, 'room');
    await settle();
    const join = h.socket.last('join');
    h.socket.deliver(say.joined({ ...join, name: 'K7QF-9XMD' }));
    names.push(join.name, (await joining).room.id);
  }
  assert.deepEqual(names, ['', 'match/K7QF-9XMD', 'K7QF-9XMD', 'match/K7QF-9XMD']);
});

test('a typed code reaches the gateway as it is, and the room has the real one', async () => {
  const h = await harness();
  h.socket.up();
  const joining = h.client.join('match', 'k7qf 9xmd');
  await settle();
  assert.equal(h.socket.last('join').name, 'k7qf 9xmd');
  h.socket.deliver(say.joined({ ...h.socket.last('join'), name: 'K7QF-9XMD' }));
  assert.equal((await joining).name, 'K7QF-9XMD');
});

test('players are told of a new version of the page', async () => {
  const h = await harness({ version: '7' }), banner = {};
  await run('version.js', { client: h.client, banner }, '');
  h.socket.up();
  h.socket.deliver(Uint8Array.of(0x99, 1, 0x38, 0)); // an update to version 8
  assert.equal(banner.hidden, false);
});

test('players see what operators tell them', async () => {
  const h = await harness(), banner = {};
  const room = await h.join();
  await run('notice.js', { room, banner }, '');
  h.socket.deliver(say.notice('We restart in five minutes'));
  assert.equal(banner.textContent, 'We restart in five minutes');
});

test('the shop shows receipts and rejections', async () => {
  const h = await harness();
  h.socket.up();
  const running = run('shop.js', { client: h.client }, 'buy');
  h.socket.deliver(say.joined(h.socket.last('join')));
  const { buy } = await running, results = Promise.all([buy('oar'), buy('sail')]);
  assert.deepEqual(JSON.parse(h.socket.last('request').payload), { type: 'Buy', item: 'sail' });
  h.socket.deliver(say.answer(1, 0, '{"paid":4,"left":6}'), say.answer(2, 111, 'not enough coins'));
  assert.deepEqual(await results, ['You have 6 coins left.', 'not enough coins']);
});

test('the field draws a step before the room has applied it', async () => {
  const h = await harness(), page = {};
  const host = new Shown(struct({ players: map(number(), struct({ x: number(1, 1), y: number(1, 1), applied: number(1, 2) })) }));
  const context = { clearRect() {}, fillRect: (x, y) => { page.drawn = [x + 10, y + 10]; } };
  h.socket.up();
  const running = run('field.js', {
    client: h.client,
    document: { querySelector: () => ({ getContext: () => context }) },
    addEventListener: (event, fn) => { page[event] = fn; },
    setInterval: (fn) => { page.step = fn; },
    requestAnimationFrame: (fn) => { page.frame = fn; },
  }, '');
  h.socket.deliver(say.joined({ ...h.socket.last('join'), shares: true }),
    say.state(6, 1, host.whole({ players: new Map([[42, { x: 300, y: 300, applied: 0 }]]) })));
  await running;
  page.keydown({ key: 'ArrowRight' });
  page.step();
  await h.clock.pass(200);
  page.frame();
  assert.deepEqual(JSON.parse(h.socket.last('input').payload), { type: 'Step', x: 1, y: 0 });
  assert.deepEqual(page.drawn, [310, 300]);
});
