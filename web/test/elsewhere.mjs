// Plays the real-time template of the present folder as a portal hosts it: from a subdirectory of another origin, in a
// frame on a third. Then its guest moves to the game's own site, which has two names.
//   node elsewhere.mjs URL LIMPET    URL is that of limpet dev, which allows http://cdn.test
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { extname } from 'node:path';
import { createInterface } from 'node:readline';
import { API, ModuleKind, ScriptTarget } from 'typescript/sync';
import { drawSlowly, launch } from './chromium.mjs';

const [url, limpet] = process.argv.slice(2);
const TYPES = { '.html': 'text/html', '.css': 'text/css', '.js': 'text/javascript', '.ts': 'text/javascript' };

/** Returns a file of the page, with the change that the guide to publishing asks for. */
function published(name) {
  for (const file of [name, name.replace(/\.js$/, '.ts')]) {
    let text;
    try { text = readFileSync(`web/${file}`, 'utf8'); } catch { continue; }
    if (!file.endsWith('.ts')) return text;
    text = text.replace('connect({', `window.client = connect('${url.replace('http', 'ws')}', {`);
    using typescript = new API();
    return typescript.transpileModule(text, { compilerOptions: { target: ScriptTarget.ES2022, module: ModuleKind.ES2022 } }).outputText;
  }
}

const files = createServer((request, response) => {
  const portal = request.headers.host === 'portal.test', name = /^\/html\/42\/(.*)/.exec(request.url)?.[1];
  const text = portal ? `<iframe src="http://${request.url.slice(1)}/html/42/index.html" width="700" height="900"></iframe>` : name && published(name);
  response.writeHead(text ? 200 : 404, { 'Content-Type': TYPES[portal ? '.html' : extname(request.url)] ?? 'text/plain' }).end(text);
}).listen(0, '127.0.0.1');
await once(files, 'listening');

const free = '127.0.0.1:0';
const site = spawn(limpet, ['gatewayd', '--guests', '--canonical-host', 'game.test', '--pages', 'web', '--listen', free, '--gossip', free, '--ops', free,
  '--drain-spread', '0s', '--log-format', 'json'], { stdio: ['ignore', 'inherit', 'pipe'] });
let browser;
try {
  const siteAt = await new Promise((resolve, reject) => {
    site.on('exit', () => reject(new Error('the gateway has exited')));
    createInterface({ input: site.stderr }).on('line', (line) => { if (line.includes('accepting players')) resolve(JSON.parse(line).listen); });
  });
  browser = drawSlowly(await launch(`--host-resolver-rules=MAP *game.test ${siteAt}, MAP *.test 127.0.0.1:${files.address().port}`), 0.5);
  await inAFrame();
  await underTwoNames();
} finally {
  await browser?.close();
  files.close();
  site.kill('SIGKILL');
}

async function newPage() {
  const page = await (await browser.newContext({ viewport: { width: 800, height: 1000 } })).newPage();
  page.setDefaultTimeout(60_000);
  return page;
}

async function inAFrame() {
  const open = async (page, origin) => {
    await page.goto(`http://portal.test/${origin}`);
    return page.frames()[1];
  };
  const enter = async (page) => {
    const frame = await open(page, 'cdn.test');
    await frame.waitForSelector('#players .me');
    return { frame, user: await frame.evaluate(() => window.client.user) };
  };
  const [page, device] = [await newPage(), await newPage()];
  const first = await enter(page), field = await first.frame.locator('canvas').boundingBox();
  const watcher = await enter(device);
  const room = await watcher.frame.evaluateHandle(() => import('./client/limpet.js').then(({ connect }) => connect(window.client.url).join('realtime', 'one')));
  await page.mouse.click(field.x + field.width / 2, field.y + field.height / 2);
  await watcher.frame.waitForFunction((r) => [...r.shared.players.values()].some((p) => Math.hypot(p.x - 300, p.y - 300) < 5), room, { polling: 100 });

  const again = await enter(page);
  assert.match(first.user, /^guest~/);
  assert.equal(again.user, first.user);
  assert.notEqual(watcher.user, first.user);
  const script = await again.frame.evaluate(() => window.client.fetch('/client/limpet.js').then((response) => response.text()));
  assert.match(script, /connect/);

  const { code } = await again.frame.evaluate(() => window.client.createGuestCode());
  assert.equal(await watcher.frame.evaluate((typed) => window.client.redeemGuestCode(typed).then(() => window.client.user), code), first.user);
  assert.equal((await enter(device)).user, first.user);

  const unlisted = await open(page, 'unlisted.test');
  assert.match(await unlisted.evaluate(() => window.client.rooms('realtime').catch(String)), /does not allow the origin http:\/\/unlisted.test/);
  assert.match(await unlisted.evaluate(() => window.client.fetch('/client/limpet.js').catch(String)), /TypeError/);
  await Promise.all([page, device].map((p) => p.context().close()));
}

async function underTwoNames() {
  const [older, other] = ['a', 'b'].map((digit) => digit.repeat(32));
  const path = '/style.css?room=7#chat';
  /** Visits a name, and returns where that ends, and as which guest. */
  const visit = async (page, name) => {
    await page.goto('about:blank');
    await page.goto(`http://${name}${path}`, { waitUntil: 'commit' });
    await page.waitForFunction(() => document.contentType === 'text/css', null, { polling: 50 });
    return [page.url(), await page.evaluate(async () => {
      const client = (await import('/client/limpet.js')).connect({ guest: true });
      await new Promise((resolve) => { client.on('open', resolve); });
      return client.user;
    })];
  };
  /** Returns a browser that has played under some names with Limpet 0.9.0. */
  const having = async (guests) => {
    const origins = Object.entries(guests).map(([name, value]) => ({ origin: `http://${name}`, localStorage: [{ name: 'limpet:guest', value }] }));
    return (await browser.newContext({ storageState: { cookies: [], origins } })).newPage();
  };

  const fresh = await having({}), first = await visit(fresh, 'www.game.test');
  assert.equal(first[0], `http://game.test${path}`);
  assert.deepEqual(await visit(fresh, 'game.test'), first);

  const moved = await having({ 'www.game.test': older }), [at, user] = await visit(moved, 'www.game.test');
  assert.equal(at, first[0]);
  assert.deepEqual(await visit(moved, 'www.game.test'), [at, user]);
  assert.deepEqual((await moved.context().cookies()).filter((cookie) => !cookie.httpOnly), []);

  const both = await having({ 'www.game.test': older, 'game.test': other });
  assert.deepEqual(await visit(both, 'www.game.test'), [`http://www.game.test${path}`, user]);
  assert.notEqual((await visit(both, 'game.test'))[1], user);
}
