// The operator's page in a real browser against a running cluster in dev mode:
// it shows hosts, rooms and members, and has them moved, kicked and closed.
//   LIMPET_URL=http://127.0.0.1:8080/ LIMPET_CONSOLE=http://127.0.0.1:7412/console/ node console.mjs [folder for screenshots]
import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { drawSlowly, launch } from './chromium.mjs';
import { editsData } from './console-data.mjs';
import { handlesFailedCalls, respectsRoles, showsLag, showsNodes, sortsByCost } from './console-nodes.mjs';
import { caresForPlayers, removesSaved } from './console-players.mjs';
import { isPlainForAll, namesHungHost, refusesHarm, tellsThatItIsOld } from './console-trouble.mjs';
import { visit } from './visit.mjs';

const demo = process.env.LIMPET_URL ?? 'http://127.0.0.1:8080/';
const at = process.env.LIMPET_CONSOLE ?? 'http://127.0.0.1:7412/console/';
const shots = process.argv[2] ?? process.env.LIMPET_SHOTS ?? '';
const ROOM = 'arena/console-test';

if (shots) mkdirSync(shots, { recursive: true });
const browser = drawSlowly(await launch());
const errors = [];

async function open(url, viewport = { width: 1366, height: 900 }) {
  const page = await (await browser.newContext({ viewport })).newPage();
  page.setDefaultTimeout(60_000);
  page.on('pageerror', (err) => errors.push(String(err.stack ?? err)));
  page.on('console', (m) => { if (m.type() === 'error' && /Content Security|Uncaught|SyntaxError/.test(m.text())) errors.push(m.text()); });
  page.on('response', (r) => { if (!r.ok() && r.request().method() === 'POST') r.text().then((why) => console.error(`refused: ${r.url()}: ${why}`), () => {}); });
  await visit(page, url);
  return page;
}
const shoot = (page, name) => (shots ? page.screenshot({ path: join(shots, `${name}.png`) }) : null);
const until = (page, fn, arg) => page.waitForFunction(fn, arg, { polling: 50 });
const confirm = (page) => page.click('#ask-ok');

/** Asks the page's node until its answer is as wanted. (until can't: it takes a promise for a yes.) */
async function answered(path, isSo) {
  for (const end = Date.now() + 60_000; ; await pause(100)) {
    const answer = await fetch(new URL(path, at)).then((r) => r.json()).catch((err) => ({ error: String(err) }));
    if (!answer.error && isSo(answer)) return answer;
    assert.ok(Date.now() < end, `${path} says ${JSON.stringify(answer)}`);
  }
}

try {
  const player = await open(new URL(`?bots=off#${ROOM.split('/')[1]}`, demo).href);
  await player.fill('#name', 'ann');
  await until(player, () => { // again if a busy cluster says "later"
    if (window.limpetDemo.state === 'lobby') document.querySelector('#play:enabled')?.click();
    return window.limpetDemo.state === 'joined';
  });

  const page = await open(at);
  await until(page, () => /ok|degraded|critical/.test(document.body.dataset.state));
  await until(page, () => document.querySelectorAll('#hosts tbody tr').length === 3 && document.querySelector('#gateways tbody tr'));
  await until(page, () => /^[1-9]/.test(document.querySelector('#figure-rooms b').textContent));
  await until(page, () => document.querySelector('#figure-rooms path').getAttribute('d')?.includes('L'));
  await showsNodes(browser, at, answered);
  await handlesFailedCalls(browser, at, ROOM, shoot);
  await shoot(page, 'console');

  // Search, and look into a room.
  await page.fill('#search', 'console-test');
  await until(page, () => document.querySelectorAll('#rooms tbody tr').length === 1);
  await page.click('#rooms tbody tr');
  const facts = page.locator('#room-body .fact');
  await facts.first().waitFor();
  const was = await page.locator('#room-body .fact', { hasText: /^host/ }).locator('b').textContent();
  assert.equal(await page.locator('#room-body h3').first().textContent(), 'Members');
  assert.equal(await page.locator('#room-body button', { hasText: 'Kick' }).count(), 1);
  await page.locator('#room-body .fact', { hasText: /^in game code.* %$/ }).waitFor();
  await page.click('#room-state summary');
  await until(page, () => { const text = document.querySelector('#state-text').textContent; return text.startsWith('{') || text.includes('no shared state'); });
  await shoot(page, 'console-room');

  // Move it: the same room, another owner, and the player plays on.
  await page.hover('#room-body button:has-text("Migrate")');
  await page.mouse.down();
  for (let drawn = 0; drawn < 2; drawn++) await page.waitForResponse('**/v1/room?*'); // what is pressed stays
  await page.mouse.up();
  await page.waitForSelector('#ask[open]');
  const to = await page.inputValue('#ask select');
  assert.notEqual(to, was);
  await confirm(page);
  await until(page, ([host]) => [...document.querySelectorAll('#room-body table:last-of-type tbody tr')].some((r) => r.cells[0].textContent === host && r.cells[4].textContent === 'now'), [to]);
  await until(page, () => [...document.querySelectorAll('#room-body td')].some((c) => c.textContent === 'moved'));
  await until(player, () => window.limpetDemo.state === 'joined');
  await page.click('#room [data-close]');

  // Drain its host, see it empty, and give it back.
  const row = page.locator('#hosts tbody tr', { hasText: to });
  await row.locator('[data-order=drain]').click();
  await confirm(page);
  await row.filter({ has: page.locator('[data-order=cancel]:visible') }).locator('td:nth-child(4)', { hasText: /^0$/ }).waitFor();
  await shoot(page, 'console-drained');
  await row.locator('[data-order=cancel]').click();
  await confirm(page);

  // Restart it in place: the program that follows says so.
  await row.locator('.drain').waitFor({ state: 'hidden' });
  do await row.locator('[data-order=restart]').click(); // the row's buttons move while the nodes learn that the drain is over
  while (!await page.locator('#ask').isVisible());
  await confirm(page);
  await answered(`/v1/restart?host=${to}`, (a) => a.state === 'serving' && a.last?.restarts === 1);
  await row.locator('[data-order=restart]').waitFor();
  assert.ok(await page.locator('#gateways').evaluate((t) => t.parentElement.scrollWidth <= t.parentElement.clientWidth), 'the table of gateways is cut off');

  // Kick the player, and close the room.
  await page.click('#rooms tbody tr');
  await page.click('#room-body button:has-text("Kick")');
  await page.fill('#ask input', 'a test');
  await confirm(page);
  await until(page, () => document.querySelectorAll('#room-body button').length > 0 && ![...document.querySelectorAll('#room-body button')].some((b) => b.textContent === 'Kick'));
  await until(player, () => window.limpetDemo.state !== 'joined');
  await page.click('#room-body button:has-text("Close room")');
  await confirm(page);
  await until(page, () => document.querySelector('#room-body').textContent.includes('This room is not running'));
  await page.locator('#room-body td', { hasText: /^closed$/ }).first().waitFor();

  // A room that can't run is shown with the reason, and set aside.
  const broken = { room: 'chat/old', host: 'host-1', why: 'it does not load', cause: 'level <b>7</b>', since: new Date().toISOString() };
  let order;
  const sick = await (await browser.newContext()).newPage();
  sick.setDefaultTimeout(60_000);
  const fleet = await answered('/v1/fleet', (a) => a.answered === a.asked); // not in the route, which throws if its page closes meanwhile
  fleet.nodes.find((n) => n.report && n.role === 'host').report.broken = [broken];
  await sick.route('**/v1/fleet', (route) => route.fulfill({ json: fleet }));
  await sick.route('**/v1/room?*', (route) => route.fulfill({ json: { room: null, broken, tenures: [], hosts: { asked: 3, answered: 3 } } }));
  await sick.route('**/v1/set-aside', (route) => { order = route.request().postDataJSON(); return route.fulfill({ json: { room: 'chat/old', as: 'chat/old~aside-1' } }); });
  await visit(sick, at);
  await sick.click('#broken tbody tr:has-text("it does not load: level <b>7</b>")');
  await sick.click('#room-body button:has-text("Archive")');
  await sick.fill('#ask input', 'a test');
  await confirm(sick);
  await sick.waitForSelector('#toast:has-text("was archived")');
  assert.deepEqual(order, { room: 'chat/old', reason: 'a test' });
  assert.ok(await page.locator('#broken-card').isHidden(), 'broken rooms are shown where there are none');

  // On a phone nothing but tables is wider than the screen.
  const phone = await open(at, { width: 390, height: 844 });
  await until(phone, () => /ok|degraded|critical/.test(document.body.dataset.state));
  assert.ok(await phone.evaluate(() => document.documentElement.scrollWidth <= window.innerWidth), 'the page is wider than a phone');
  await phone.locator('#hosts [data-order=drain]').first().waitFor();
  await shoot(phone, 'console-phone');

  // Where a token is asked for, the page asks for it and sends it along.
  const locked = await (await browser.newContext()).newPage();
  locked.setDefaultTimeout(60_000);
  await locked.route('**/v1/**', (route) => (route.request().headers().authorization === 'Bearer sesame'
    ? route.continue() : route.fulfill({ status: 401, json: { error: 'a token is required' } })));
  await visit(locked, at);
  await locked.waitForSelector('#ask[open]');
  await locked.locator('#headline', { hasText: 'a token is required' }).waitFor();
  await locked.fill('#ask input', 'sesame');
  await confirm(locked);
  await until(locked, () => /ok|degraded|critical/.test(document.body.dataset.state));
  await locked.click('#token:text("Sign out")');
  await locked.waitForSelector('#ask[open]');

  await Promise.all([page, sick, phone, locked].map((p) => p.context().close()));
  await Promise.all([tellsThatItIsOld(browser, at), refusesHarm(browser, at), isPlainForAll(browser, at), caresForPlayers(browser, at, player), removesSaved(browser, at)]);
  await Promise.all([sortsByCost(browser, at), respectsRoles(browser, at), showsLag(browser, at), editsData(browser, at, demo, shoot)]);
  await namesHungHost(browser, at, demo, shoot);

  assert.deepEqual(errors, []);
  console.log('ok console');
} catch (err) {
  console.error(`FAILED: ${err.stack}`);
  console.error('errors in pages:', errors);
  process.exitCode = 1;
} finally {
  await browser.close();
}
