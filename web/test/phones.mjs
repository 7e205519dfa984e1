// Plays the world template on phones with a slow network, with reloads and double taps: phones.mjs LIMPET [DIRECTORY FOR SCREENSHOTS]
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { drawSlowly, launch } from './chromium.mjs';
import { listen } from './providers.mjs';
import { fits } from './touch.mjs';

/** @typedef {import('playwright-core').Page} Page */

const [limpet, shots] = process.argv.slice(2), root = fileURLToPath(new URL('../..', import.meta.url));
const work = mkdtempSync(join(tmpdir(), 'limpet-phones-')), game = join(work, 'game'), data = join(work, 'data');
const run = promisify(execFile), portal = await listen();
let url, ops, browser, dev;

const operate = async (...args) => (await run(limpet, [...args, '--ops', new URL(ops).host])).stdout;

async function until(what, holds) {
  for (const end = Date.now() + 600_000; !await holds(); await sleep(100)) assert.ok(Date.now() < end && dev.exitCode === null, what);
}

/** Runs the template. Its page gets globals, and nobody finds a shell by chance. */
async function startGame() {
  await run(limpet, ['new', 'game', '--template', 'world', '--checkout', root], { cwd: work });
  const edit = (file, change) => writeFileSync(join(game, file), change(readFileSync(join(game, file), 'utf8')));
  edit('web/main.ts', (code) => `${code}Object.assign(globalThis, { client, profile, zone: place });`);
  edit('game/game.go', (code) => code.replace('{Shells: 1}', '{Pearls: 1}'));
  writeFileSync(join(game, 'web/blank.html'), '<!doctype html><title>blank</title>');
  dev = spawn(limpet, ['dev', '--port', '0', '--hosts', '1', '--latency', '200ms', '--data', data], { cwd: game, stdio: ['ignore', 'ignore', 'inherit'] });
  const state = () => existsSync(join(data, 'dev.json')) && JSON.parse(readFileSync(join(data, 'dev.json'), 'utf8'));
  await until('limpet dev gets ready', () => state().ready);
  [url, ops] = [state().demo, state().gateways[0].ops];
}

/** Opens a page, by default on a new phone. @returns {Promise<Page>} */
async function open(address = url, context = undefined) {
  const page = await (context ?? await browser.newContext({ viewport: { width: 390, height: 760 }, hasTouch: true, isMobile: true })).newPage();
  page.setDefaultTimeout(120_000);
  page.on('dialog', (dialog) => dialog.accept());
  await page.goto(address);
  return page;
}

const button = (page, name) => page.getByRole('button', { name, exact: true });
const shows = (page, text) => page.getByText(text).first().waitFor();
const shoot = (page, name) => shots && page.screenshot({ path: join(shots, `${name}.png`), fullPage: true });
const seatOf = async (page) => (await page.waitForFunction(() => globalThis.zone && [globalThis.client.user, globalThis.zone.id, globalThis.zone.member])).jsonValue();
const becomes = (page, user) => page.waitForFunction((want) => globalThis.zone && globalThis.client.user === want, user);
const hasCookie = (page) => until('the cookie is set', async () => (await page.context().cookies()).some((c) => c.httpOnly));

/** Taps twice, 150 ms apart by the page's clock, however slow the machine is. */
const doubleTap = (page, name) => button(page, name).first().evaluate(async (/** @type {HTMLElement} */ b) => {
  const pause = new Promise((resolve) => { setTimeout(resolve, 150); });
  b.click();
  await pause;
  b.click();
});

async function reloadsKeepTheSeat(ann, bob) {
  const seat = await seatOf(ann);
  await seatOf(bob);
  for (let i = 0; i < 3; i++) {
    await ann.reload();
    if (i > 0) await ann.reload(); // before it has joined
    assert.deepEqual(await seatOf(ann), seat);
  }
  assert.equal(await ann.evaluate(() => globalThis.zone.shared.walkers.size), 2, 'a ghost');

  await hasCookie(ann);
  await ann.evaluate(() => { globalThis.client.close(); localStorage.clear(); sessionStorage.clear(); });
  await ann.reload();
  assert.deepEqual(await seatOf(ann), seat, 'after the storage was cleared');
}

async function doubleTapsActOnce(ann, bob) {
  await doubleTap(ann, 'Offer');
  await button(bob, 'Accept').first().waitFor();
  await ann.evaluate(() => globalThis.profile.request({ type: 'GetRank' })); // it follows any second offer
  assert.equal(await ann.innerText('#shells'), '3');
  await shoot(bob, 'offer');

  await doubleTap(bob, 'Decline');
  await shows(ann, 'it was declined');
  assert.doesNotMatch(await bob.innerText('#said'), /Sorry/);

  await doubleTap(ann, 'To the reef');
  await shows(ann, 'To the harbor');
  const seat = await seatOf(ann);
  await ann.reload();
  assert.deepEqual(await seatOf(ann), seat, 'after a transfer');
}

/** The page has joined the reef by its name, and is then transferred. */
async function aReloadStaysInTheQueue(ann) {
  const [, , member] = await seatOf(ann);
  await button(ann, 'Ranked duel').tap();
  await ann.waitForFunction(() => globalThis.zone.kind !== 'reef' && !globalThis.profile.shared.card.place.startsWith('reef'));
  await ann.reload();
  const [, room, again] = await seatOf(ann);
  assert.match(room, /^(ranked|duel)\//);
  assert.equal(again, member);
}

async function operatorsAreHeard(bob) {
  await bob.evaluate(() => globalThis.profile.request({ type: 'SetName', name: 'W'.repeat(20) }));
  const [, room] = await seatOf(bob);
  await operate('notice', '--room', room, 'The harbor closes soon.');
  await shows(bob, 'The harbor closes soon.');
  await fits(bob, 'world');
  await operate('close', room, '--reason', 'For repairs.');
  await shows(bob, 'For repairs.');
  await fits(bob, 'world-ended');
  await Promise.all([bob.waitForEvent('load'), button(bob, 'Join again').tap()]);
  assert.match((await seatOf(bob))[1], /^harbor\//);
}

/** Joins the profile without any option. @param {Page | import('playwright-core').Frame} frame */
const visit = (frame) => frame.evaluate(async (server) => {
  const client = (await import(`${server}client/limpet.js`)).connect(server), room = await client.join('profile');
  return { user: client.user, member: room.member };
}, url);

/** Opens a page with frames of the game's origin. The name localhost makes it another site. */
async function framed(count) {
  portal.handle = (_, response) => response.writeHead(200, { 'content-type': 'text/html' }).end(`<iframe src="${url}blank.html"></iframe>`.repeat(count));
  return open(portal.url);
}

async function aFrameKeepsItsGuest() {
  const page = await framed(1), first = await visit(page.frames()[1]);
  await hasCookie(page);
  await page.frames()[1].evaluate(() => localStorage.clear());
  await page.reload();
  assert.deepEqual(await visit(page.frames()[1]), first);
  await page.context().close();
}

async function framesDoNotShareASeat() {
  const page = await framed(2), [, left, right] = page.frames();
  const watch = (frame) => frame.evaluate(async () => (await (await import('/client/limpet.js')).connect().join('ranks', 'main', { mode: 'spectate' })).member);
  assert.notEqual(await watch(left), await watch(right));
  await page.context().close();
}

/** It uses spectators, who cannot reclaim a seat, so only the storage can keep one. */
async function aCopyOfATabLeavesTheSeat() {
  const watch = (page) => page.evaluate(async () => {
    globalThis.board = await (await import('/client/limpet.js')).connect().join('ranks', 'main', { mode: 'spectate' });
    return globalThis.board.member;
  });
  const page = await open(`${url}blank.html`), member = await watch(page);
  const [copy] = await Promise.all([page.waitForEvent('popup'), page.evaluate(() => { globalThis.open(location.href); })]);
  await copy.waitForURL(page.url());
  assert.notEqual(await copy.evaluate(() => sessionStorage.length), 0, 'the copy inherits the storage');
  assert.notEqual(await watch(copy), member);
  assert.equal(await page.evaluate(() => globalThis.board.state), 'joined');
  await page.reload();
  assert.equal(await watch(page), member);
  await page.context().close();
}

async function aWorkerKeepsItsGuest() {
  const page = await open(`${url}blank.html`);
  const code = `const client = (await import('${url}client/limpet.js')).connect('${url}');
    setInterval(() => client.guestStored && postMessage(client.user), 50);`;
  const user = () => page.evaluate((text) => new Promise((resolve) => {
    const worker = new Worker(URL.createObjectURL(new Blob([text], { type: 'text/javascript' })), { type: 'module' });
    worker.onmessage = (e) => { worker.terminate(); resolve(e.data); };
  }), code);
  assert.equal(await user(), await user());
  await page.context().close();
}

async function signIn(page, name) {
  await doubleTap(page, 'Sign in with Pretend').catch(() => {}); // the page may be gone before the second tap
  await page.getByLabel('Name', { exact: true }).fill(name);
  await button(page, 'Sign in').tap();
  await shows(page, `Signed in with Pretend (${name})`);
  return (await seatOf(page))[0];
}

async function anEmptyGuestIsNotOffered(login, owner) {
  const page = await open();
  await seatOf(page);
  await page.evaluate(() => globalThis.profile.request({ type: 'GetRank' })); // as the page does by itself
  assert.equal(await signIn(page, login), owner);
  assert.equal(await page.getByText('Missing your progress?').isVisible(), false);
  await page.context().close();
}

async function bansAndMoves() {
  const phone = await open(), owner = await signIn(phone, 'bea');
  await phone.context().close();
  await anEmptyGuestIsNotOffered('bea', owner);
  const tablet = await open(), [guest] = await seatOf(tablet);
  await tablet.locator('#name').tap();
  await tablet.fill('#wanted', 'Bea');
  await tablet.press('#wanted', 'Enter');
  await tablet.locator('#name').getByText('Bea', { exact: true }).waitFor();
  assert.equal(await signIn(tablet, 'bea'), owner);

  await operate('ban', guest, '--for', '1h');
  await button(tablet, 'Move my Pretend login to it').tap();
  await shows(tablet, 'banned');
  await shoot(tablet, 'move-refused');
  await tablet.reload();
  await shows(tablet, /this device has Bea \(rating/);
  await fits(tablet, 'world-other-player');
  await operate('unban', guest);

  await operate('ban', owner, '--for', '1h', '--reason', `see https://example.com/${'rules'.repeat(20)}`);
  await tablet.locator('#limpet-overlay #ways').waitFor();
  await fits(tablet, 'world-banned');
  await button(tablet, 'Go back to it').tap();
  await becomes(tablet, guest);
  await operate('unban', owner);

  assert.equal(await signIn(tablet, 'bea'), owner);
  await button(tablet, 'No, hide this').tap();
  await tablet.getByText('Missing your progress?').waitFor({ state: 'hidden' });
  await tablet.reload();
  await shows(tablet, 'Signed in with Pretend (bea)');
  await tablet.getByText('Another player').tap();
  assert.equal(await tablet.getByText('Missing your progress?').isVisible(), false);

  await operate('ban', guest, '--for', '1h');
  await button(tablet, 'Go back to it').tap();
  await tablet.locator('#limpet-overlay').getByText('Sign in with Pretend').waitFor();
  assert.equal(await tablet.innerText('#name'), '…', "the page shows a player under another's ban");
}

try {
  await startGame();
  browser = drawSlowly(await launch(), shots ? 1 : 0.25);
  const ann = await open(), bob = await open();
  await reloadsKeepTheSeat(ann, bob);
  await doubleTapsActOnce(ann, bob);
  await aReloadStaysInTheQueue(ann);
  await operatorsAreHeard(bob);
  await Promise.all([ann.context().close(), bob.context().close()]);
  await aFrameKeepsItsGuest();
  await framesDoNotShareASeat();
  await aCopyOfATabLeavesTheSeat();
  await aWorkerKeepsItsGuest();
  await bansAndMoves();
  console.log('--- PASS: phones');
} catch (err) {
  for (const page of browser?.contexts().flatMap((c) => c.pages()) ?? []) console.log(page.url(), JSON.stringify(await page.innerText('body')));
  console.log('--- FAIL: phones');
  throw err;
} finally {
  await browser?.close();
  if (dev?.kill('SIGINT')) await once(dev, 'exit');
  rmSync(work, { recursive: true, force: true });
}
