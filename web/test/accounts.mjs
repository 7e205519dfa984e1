// Signs in to the world template in Chromium: accounts.mjs LIMPET [DIRECTORY FOR SCREENSHOTS]
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { generateKeyPairSync, sign } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { drawSlowly, launch } from './chromium.mjs';
import { CLIENT, discord, listen, openID } from './providers.mjs';

const [limpet, shots] = process.argv.slice(2), root = fileURLToPath(new URL('../..', import.meta.url));
const work = mkdtempSync(join(tmpdir(), 'limpet-accounts-')), game = join(work, 'game'), data = join(work, 'data');
const sites = { google: await listen(), discord: await listen(), cdn: await listen() };
const portalKeys = generateKeyPairSync('rsa', { modulusLength: 2048 }), run = promisify(execFile);
const secrets = new Set([CLIENT.secret]), callbacks = [];
let url, ops, browser, dev;

const operate = async (...args) => (await run(limpet, [...args, '--ops', new URL(ops).host])).stdout;

async function until(what, holds) {
  for (const end = Date.now() + 600_000; !await holds(); await sleep(100)) assert.ok(Date.now() < end && dev.exitCode === null, what);
}

/** Runs the template with the local providers, which are down until it has started. Its page gets two globals, and draws no field. */
async function startGame() {
  await run(limpet, ['new', 'game', '--template', 'world', '--checkout', root], { cwd: work });
  const edit = (file, change) => writeFileSync(join(game, file), change(readFileSync(join(game, file), 'utf8')));
  edit('web/main.ts', (code) => `${code.replace(/^showField.*/m, '')}Object.assign(globalThis, { client, profile });`);
  edit('game/game.go', (code) => code.replace('{Shells: 1}', '{Pearls: 1}')); // nobody finds a shell by chance
  edit('game/trade.go', (code) => code.replace('time.Minute', 'time.Hour'));
  edit('main.go', (code) => code.replace('"os"', '"github.com/golang-jwt/jwt/v5"; "github.com/limpet-games/limpet/test/recipes/portal"').replace(/host\.Handle\([^]*\}\}\)\)/, `
    discord, google := accounts.Discord("${CLIENT.id}", "${CLIENT.secret}"), accounts.Google("${CLIENT.id}", "${CLIENT.secret}")
    discord.URL, google.URL = "${sites.discord.url}", "${sites.google.url}"
    host.Handle("/auth/", accounts.New(accounts.Config{Providers: []accounts.Provider{discord, google}, Pages: []string{"${sites.cdn.url}/"}}))
    key, _ := jwt.ParseRSAPublicKeyFromPEM([]byte(${JSON.stringify(portalKeys.publicKey.export({ type: 'spki', format: 'pem' }))}))
    host.Handle("POST /portal", portal.SignIn(key, "ours"))`));
  await run('go', ['get', '.'], { cwd: game });
  dev = spawn(limpet, ['dev', '--port', '0', '--hosts', '2', '--origins', 'null', '--data', data], { cwd: game, stdio: ['ignore', 'ignore', 'inherit'] });
  const state = () => existsSync(join(data, 'dev.json')) && JSON.parse(readFileSync(join(data, 'dev.json'), 'utf8'));
  await until('limpet dev gets ready', () => state().ready);
  [url, ops] = [state().demo, state().gateways[0].ops];
  sites.google.handle = openID(sites.google.url, `${url}auth/callback/google`);
  sites.discord.handle = discord(`${url}auth/callback/discord`);
  sites.cdn.handle = ({ url: path }, response) => {
    if (!path.endsWith('.js')) return response.writeHead(200, { 'content-type': 'text/html' }).end(path === '/portal' ? '<iframe sandbox="allow-scripts" src="/"></iframe>' : '<p>');
    const code = readFileSync(join(root, path === '/portal.js' ? 'test/recipes/portal' : 'web', path));
    return response.writeHead(200, { 'content-type': 'text/javascript', 'access-control-allow-origin': '*' }).end(code);
  };
}

/** Opens a page, by default on a new device. */
async function open(address = url, context = undefined) {
  const page = await (context ?? await browser.newContext({ viewport: { width: 390, height: 760 } })).newPage();
  page.setDefaultTimeout(120_000);
  page.on('request', (request) => {
    if (request.url().includes('/auth/callback/')) callbacks.push(request.url());
    secrets.add(request.headers()['limpet-guest']?.slice(0, 32) ?? CLIENT.secret);
  });
  await page.goto(address);
  return page;
}

const userOf = async (page) => (await page.waitForFunction(() => globalThis.client?.user)).jsonValue();
async function ask(page, request) {
  await userOf(page);
  await page.keyboard.press('Shift'); // without any action, it would be the page's own request
  await page.evaluate((r) => globalThis.profile.request(r).then(() => {}), request);
}

const press = (page, name) => page.getByRole('button', { name, exact: true }).click();
const shows = (page, text) => page.getByText(text).first().waitFor();
const hasShells = (page, n) => page.locator('#shells').getByText(String(n), { exact: true }).waitFor();
const tokenOf = (page) => page.evaluate(() => localStorage.getItem(`limpet:guest:${location.host}`));
const isValid = async (token) => (await fetch(`${url}auth/start`, { method: 'POST', headers: { 'Limpet-Guest': token }, body: '{}' })).status !== 401;
const shoot = (page, name) => shots && page.screenshot({ path: join(shots, `${name}.png`), fullPage: true });

/** Fills in a provider's form. With answer, the page must then ask whether to switch. @param {'accept' | 'dismiss'} [answer] */
async function enter(page, name, answer) {
  await page.getByLabel('Name', { exact: true }).fill(name);
  await Promise.all([answer && page.waitForEvent('dialog').then((dialog) => dialog[answer]()), press(page, 'Sign in')]);
}

async function signIn(page, button, name, answer) {
  await press(page, button);
  await enter(page, name, answer);
  return userOf(page);
}

/** Clears the storage but not the cookies, as Safari does after a week. */
async function survivesSafari(page) {
  const user = await userOf(page), secret = (await tokenOf(page)).slice(0, 32);
  await until('the cookie is set', async () => (await page.context().cookies()).some((c) => c.httpOnly && c.value.startsWith(secret)));
  await page.evaluate(() => { globalThis.client.close(); localStorage.clear(); sessionStorage.clear(); });
  await page.reload();
  assert.equal(await userOf(page), user);
}

/** Ann signs in with 400 shells, and 100 more in an open trade. */
async function keepsProgress(ann, bob) {
  const id = await userOf(ann);
  await survivesSafari(ann);
  await ask(ann, { type: 'SetName', name: 'Ann' });
  await operate('data', 'set', `profile/${id}`, 'Items.shells', '500', '--yes', '--force');
  await ask(ann, { type: 'Propose', to: await userOf(bob), give: { shells: 100, pearls: 0 }, want: { shells: 0, pearls: 1 } });
  const secret = await tokenOf(ann);
  assert.equal(await signIn(ann, 'Sign in with Discord', 'ann'), id);
  assert.deepEqual([ann.url(), await ann.innerText('#name'), await isValid(secret)], [url, 'Ann', false]);
  await hasShells(ann, 400);
  await press(bob, 'Decline');
  await hasShells(ann, 500);
  await ask(bob, { type: 'Whisper', to: id, text: 'still you?' });
  await shows(ann, 'still you?');
  assert.equal(await signIn(ann, 'Add Google', 'ann-g'), id);
  await shows(ann, 'Signed in with Discord (ann) and Google (ann-g)');
  await shoot(ann, 'signed-in');
  await survivesSafari(ann);
  return id;
}

async function switchesAndSignsOut(id, ann) {
  const phone = await open(), guest = await userOf(phone);
  assert.equal(await signIn(phone, 'Sign in with Discord', 'ann', 'dismiss'), guest);
  assert.equal(await signIn(phone, 'Sign in with Google', 'ann-g', 'accept'), id);
  await hasShells(phone, 500);
  const session = await tokenOf(phone);
  await press(phone, 'Sign out');
  await shows(phone, 'Sign in with Discord');
  assert.equal(await userOf(phone), guest);
  assert.deepEqual([await isValid(session), await isValid(await tokenOf(ann))], [false, true]);
  await phone.close();
}

/** Bea has 400 shells on her computer, but signs in on her phone first. The first response to each of her steps is lost. */
async function phoneFirst() {
  const computer = await open(), phone = await open(), old = await userOf(computer), young = await userOf(phone), lost = new Set();
  await ask(computer, { type: 'SetName', name: 'Bea' });
  await operate('data', 'set', `profile/${old}`, 'Items.shells', '400', '--yes', '--force');
  for (const page of [computer, phone]) {
    await page.route(/auth\/(start|finish|sign-out|move-login)/, async (route) => {
      const step = route.request().url() + route.request().headers()['limpet-guest'];
      if (lost.has(step)) return route.continue();
      lost.add(step);
      await route.fetch();
      return route.abort();
    });
  }
  assert.equal(await signIn(phone, 'Sign in with Discord', 'honeybee'), young);
  assert.equal(await signIn(computer, 'Sign in with Discord', 'honeybee', 'accept'), young);
  await survivesSafari(computer);
  await shows(computer, 'Missing your progress?');
  await shoot(computer, 'switched');
  computer.once('dialog', (dialog) => dialog.accept());
  await press(computer, 'Move my Discord login to it');
  await computer.waitForFunction((user) => globalThis.client?.user === user, old);
  await shows(computer, 'Signed in with Discord (honeybee)');
  await hasShells(computer, 400);
  await shoot(computer, 'moved');
  await phone.reload();
  assert.equal(await signIn(phone, 'Sign in with Discord', 'honeybee', 'accept'), old);
  await hasShells(phone, 400);
  assert.ok((await operate('player', 'honeybee')).includes(old), 'support finds her by her login');
  await Promise.all([computer.close(), phone.close()]);
}

async function aFrameLinksToTheSite() {
  const page = await open(sites.cdn.url);
  await page.setContent(`<body style="margin: 0"><iframe src="${url}" width="386" height="1150"></iframe>`);
  const frame = page.frames().at(-1);
  assert.equal(await frame.getByText("Open the game's own site").getAttribute('href'), url);
  await userOf(frame);
  await assert.rejects(frame.evaluate(() => globalThis.client.signIn('discord')), /in a frame/);
  await shoot(page, 'frame');
  await page.close();
}

/** The provider no longer accepts the game's secret. */
async function failingSignInsAreReported() {
  const page = await open(), working = sites.discord.handle;
  sites.discord.handle = (request, response) => (request.url.endsWith('/token')
    ? response.writeHead(401, { 'content-type': 'application/json' }).end('{"error": "invalid_client"}') : working(request, response));
  await press(page, 'Sign in with Discord');
  await enter(page, 'fay');
  await shows(page, 'not possible right now');
  await shoot(page, 'unavailable');
  await until('ps reports it', async () => {
    await page.reload();
    return /callback\/discord has failed.*invalid_client/.test(await operate('ps', '--json'));
  });
  sites.discord.handle = working;
  await page.getByRole('link', { name: 'Try again' }).click();
  await shows(page, 'Signed in with Discord (fay)');
}

async function badCallbacksChangeNothing(bob) {
  const id = await userOf(bob);
  await press(bob, 'Sign in with Discord');
  await press(bob, 'Cancel');
  await shows(bob, 'It was canceled');
  for (const address of [callbacks.at(-1), callbacks[0], `${url}auth/callback/google?code=a&state=forged`]) {
    await bob.goto(address);
    await shows(bob, 'Nothing has changed');
  }
  await shoot(bob, 'failed');
  await bob.getByText('Back to the game').click();
  assert.equal(await userOf(bob), id);

  await press(bob, 'Sign in with Pretend');
  await shows(bob, 'Pretend to sign in');
  await shoot(bob, 'pretend');
  await operate('ban', id, '--for', '1h');
  await enter(bob, 'bob');
  await shows(bob, 'banned');
  await operate('unban', id);
  await bob.reload();
  assert.equal(await signIn(bob, 'Sign in with Pretend', 'bob'), id);
}

async function operatorsSeeLogins(id, ann, bob) {
  const exported = await operate('data', 'export-user', id), account = `limpet.account/${id}`, copy = join(work, 'copy.json');
  assert.match(exported, /discord[^]*ann-g/);
  for (const secret of secrets) assert.ok(!exported.includes(secret), 'the export has a secret');
  await ann.reload();
  await userOf(ann);
  const session = await tokenOf(ann), desk = await open(`${ops}/console/#players?user=${id}`);
  writeFileSync(copy, await operate('data', 'export', account));
  await desk.locator('#player-logins').getByText('ann-g').first().waitFor();
  await shoot(desk, 'console');
  await press(desk, 'Sign out everywhere');
  await press(desk, 'Sign out');
  await shows(ann, 'Sign in with Discord');
  await desk.close();
  await operate('data', 'import', copy, '--yes', '--force');
  assert.equal(await isValid(session), false, 'an earlier state has brought a session back');
  await operate('sign-out', await userOf(bob));
  await shows(bob, 'Sign in with Pretend');

  await operate('data', 'delete-user', id, '--yes', '--no-scan');
  await until('she is erased', async () => Object.keys(JSON.parse(await operate('data', 'export-user', id)).rooms).length === 0);
  assert.ok(!(await operate('data', 'export', 'limpet.login')).includes(id));
  const guest = await userOf(ann);
  assert.equal(await signIn(ann, 'Sign in with Discord', 'ann'), guest, 'her login is free again');
}

/** On another origin, one tab signs in and out while a second is in a room. */
async function tabsFollow() {
  const connect = (page) => page.evaluate(async (server) => {
    globalThis.client = (await import('/client/limpet.js')).connect(server);
    globalThis.room = await globalThis.client.join('ranks', 'main', { mode: 'spectate' });
  }, url);
  const first = await open(`${sites.cdn.url}/?a#b`), second = await open(sites.cdn.url, first.context());
  await connect(first);
  await connect(second);
  const id = await userOf(first);
  await first.evaluate(() => { globalThis.client.signIn('discord'); });
  await enter(first, 'cat');
  await first.waitForURL(/limpet-sign-in/);
  await connect(first);
  assert.deepEqual([first.url(), await userOf(first)], [`${sites.cdn.url}/?a#b`, id]);
  await until('the second tab is signed in', () => second.evaluate(async () => (await globalThis.client.account()).logins.length === 1));
  await second.waitForFunction((user) => globalThis.client.user === user && globalThis.client.state === 'open', id);
  await first.evaluate(() => globalThis.client.signOut());
  assert.notEqual(await userOf(first), id);
  await second.waitForFunction((user) => globalThis.client.user === user, await userOf(first));
  return first;
}

/** The recipe, in a frame with neither cookies nor storage, and then in a page with storage. */
async function portalSignsIn(page) {
  const visit = async (path, userId, gameId = 'ours') => {
    const text = [{ alg: 'RS256' }, { userId, gameId, exp: 4e9 }].map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.');
    await page.goto(sites.cdn.url + path);
    return page.frames().at(-1).evaluate(async (args) => {
      const client = await (await import('/portal.js')).connectInPortal(...args);
      return (await client.join('profile')).id;
    }, [url, `${text}.${sign('sha256', Buffer.from(text), portalKeys.privateKey).toString('base64url')}`]);
  };
  const profile = await visit('/portal', 'dan');
  assert.equal(await visit('/portal', 'dan'), profile);
  await assert.rejects(visit('/portal', 'dan', 'theirs'), /not valid/);
  assert.equal(await visit('/', 'dan'), profile);
  assert.notEqual(await visit('/', 'eve'), profile);
}

const logs = () => readdirSync(join(data, 'logs')).map((name) => readFileSync(join(data, 'logs', name), 'utf8')).join('');

try {
  await startGame();
  browser = drawSlowly(await launch(), shots ? 1 : 0.25);
  const ann = await open(), bob = await open(), id = await keepsProgress(ann, bob);
  await switchesAndSignsOut(id, ann);
  await badCallbacksChangeNothing(bob);
  await operatorsSeeLogins(id, ann, bob);
  await Promise.all([ann.close(), bob.close()]);
  await portalSignsIn(await tabsFollow());
  await phoneFirst();
  await aFrameLinksToTheSite();
  await failingSignInsAreReported();
  const logged = logs();
  for (const secret of [...secrets, ...new URL(callbacks[0]).searchParams.values()]) assert.ok(!logged.includes(secret), 'a log has a secret');
  console.log('--- PASS: accounts');
} catch (err) {
  for (const page of browser?.contexts().flatMap((c) => c.pages()) ?? []) console.log(page.url(), JSON.stringify(await page.innerText('body')));
  console.log(`${url ? logs().split('\n').filter((line) => /warn|WRN|ERR/.test(line)).slice(-20).join('\n') : ''}\n--- FAIL: accounts`);
  throw err;
} finally {
  await browser?.close();
  if (dev?.kill('SIGINT')) await once(dev, 'exit');
  rmSync(work, { recursive: true, force: true });
}
