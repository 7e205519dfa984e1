// What the operators' page says when something is wrong, in a real browser: a host that hangs, a node that does not answer,
// orders that would do harm, and names made to mislead.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { visit } from './visit.mjs';

const AXE = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
const PHONE = { viewport: { width: 390, height: 844 }, hasTouch: true, isMobile: true, bypassCSP: true }; // the checker is put into the page
export const LAPTOP = { viewport: { width: 1400, height: 900 }, bypassCSP: true };
const KNOWN = ':is([data-state=ok], [data-state=degraded], [data-state=critical])'; // a busy machine may be late
const ALL = ['now', 'node?name=host-1', 'players', 'players?user=ann', 'tables', 'changes', 'history', 'saved', 'notices'];
const EVIL = `<img src=x onerror="document.title='broken'">\u202egnp.exe${'W'.repeat(80)}`;

/** What other nodes' answers are in these tests: operators' text of every length, on every page. */
const ago = (minutes) => new Date(Date.now() - 60_000 * minutes).toISOString();
const event = { time: ago(9), what: 'refused', node: 'gateway-1', room: 'arena/reef', user: EVIL, conn: 'c7', operator: EVIL, text: EVIL };
const measured = [{ time: ago(30), what: 'round_trip', rtt_ms: 40 }, { time: ago(20), what: 'round_trip', rtt_ms: 240 },
  { time: ago(19), what: 'lag', cause: 'store', seconds: 50, worst_ms: 2000, room: 'arena/reef', text: EVIL }];
export const ANSWERS = {
  '/v1/player': { user: EVIL, asked: 4, answered: 3, connections: [{ conn: 'c8', gateway: 'gateway-1', address: '192.0.2.7', since: ago(9), rooms: [] }], places: [{ room: 'arena/reef', host: 'host-1', member: 7, connected: true, away: 0, gateway: 'gateway-1', conn: 'c7' }], events: [...measured, event] },
  '/v1/user': { unknown: false },
  '/v1/data/profiles': { profiles: [{ room: 'profile/ann', user: EVIL, name: EVIL, used: ago(9), live: false, match: 1 }], scanned: 1, unreadable: 0, next: '' },
  '/v1/data/export': { room: 'profile/ann', revision: '1', state: { Name: EVIL, Items: { [EVIL]: 1 }, [EVIL]: [true] } },
  '/v1/tables': { rooms: [`${EVIL}/live`] },
  '/v1/leaderboards': { boards: [{ room: 'wins/main', top: { entries: [{ rank: 1, user: EVIL, name: EVIL, score: 7 }] } }] },
  '/v1/changes': { changes: [{ id: 'b', time: ago(8), action: 'set', rooms: 'profile/ann', field: EVIL }, { id: 'a', time: ago(9), action: 'deploy', build: EVIL }] },
  '/v1/whoami': { title: EVIL, name: EVIL, role: 'destroy', denied: {} },
  '/v1/history': { asked: 4, answered: 4, events: [event] },
  '/v1/bans': { bans: [{ user: EVIL, reason: EVIL, by: EVIL, since: ago(9), until: ago(-9) }] },
  '/v1/maintenance': { maintenance: [{ kind: 'arena', message: EVIL, by: EVIL, since: ago(9) }], rooms: 3, players: 9 },
  '/v1/saved': { rooms: [{ room: `arena/${'x'.repeat(60)}`, bytes: 5000, used: ago(99), live: false }], kinds: [{ kind: 'arena', rooms: 1, bytes: 5000 }], next: '' },
};
export const FULL = {
  state: 'critical', summary: 'the store is full', asked: 4, answered: 4, nodes: ['host-1', 'host-2', 'host-3'].map((name) => ({ node: `${name}#1`, name, role: 'host', status: 'no store' })),
  problems: [{ code: 'store_full', severity: 'critical', title: 'The store is full', nodes: ['host-1'], detail: EVIL, do: 'Give Redis more memory.', runbook: 'LimpetStoreDoesNotAnswer', since: ago(4),
    rooms: [`arena/${'x'.repeat(60)}`], after_build: { build: EVIL, since: ago(5) } }],
  forbids: [{ action: 'restart', node: '', why: 'What is not saved lives in their memory.' }],
};
const LATE = { columns: [], rows: [], matched: 0, hosts: { asked: 3, answered: 2, missing: [{ host: 'host-1', why: 'no answer in time' }] } };

/** Opens the page in a context of its own. @param {import('playwright-core').Browser} browser */
export async function open(browser, url, how, answers = {}) {
  const page = await (await browser.newContext(how)).newPage();
  page.setDefaultTimeout(60_000);
  for (const [path, json] of Object.entries(answers)) await page.route((at) => at.pathname === path, (route) => route.fulfill({ json }));
  await visit(page, url);
  return page;
}

const fits = (page, what) => page.evaluate(() => document.documentElement.scrollWidth <= window.innerWidth).then((ok) => assert.ok(ok, `${what} is wider than a phone`));

/** Stops a host's process, and sees it named with what to do on a phone's first screen. */
export async function namesHungHost(browser, at, demo, shoot) {
  const page = await open(browser, at, PHONE), { nodes } = await (await fetch(new URL('dev/status', demo))).json();
  await page.waitForSelector(`${KNOWN} #headline`);
  const { pid, name } = nodes.find((n) => n.role === 'host');
  process.kill(pid, 'SIGSTOP');
  try {
    const problem = page.locator('#problems [data-code=node_lost]', { hasText: name });
    await problem.waitFor();
    assert.match(await problem.locator('.do').innerText(), /process/);
    await problem.locator('summary').tap();
    await problem.locator('.entry li', { hasText: 'If a node hangs' }).first().waitFor(); // the runbook's words
    await shoot(page, 'console-hung');
  } finally {
    process.kill(pid, 'SIGCONT');
  }
  await page.waitForFunction((host) => ![...document.querySelectorAll('#problems [data-code=node_lost]')].some((li) => li.textContent.includes(host)), name);
  await page.context().close();
}

/** Says that all it shows is old once its node does not answer, and takes it up again. */
export async function tellsThatItIsOld(browser, at) {
  const page = await open(browser, at, LAPTOP);
  await page.waitForSelector(`${KNOWN} #hosts tbody tr`);
  await page.context().setOffline(true);
  await page.locator('#headline', { hasText: 'not up to date' }).waitFor();
  assert.match(await page.locator('#problems .do').first().innerText(), /another node/);
  await page.context().setOffline(false);
  await page.waitForSelector(KNOWN);
  await page.context().close();
}

/** Orders that would do harm are not given, and a finger hears why. A host that is too busy to answer does not look empty. */
export async function refusesHarm(browser, at) {
  const page = await open(browser, at, PHONE, { '/v1/health': FULL, '/v1/query': LATE });
  page.on('request', (r) => assert.ok(!r.url().includes('/v1/restart'), 'a forbidden order was given'));
  const restart = page.locator('#hosts [data-order=restart]').first();
  await page.waitForSelector('#hosts [data-order=restart][aria-disabled]');
  assert.match(await page.locator('#now [data-why]').first().innerText(), /Restart: blocked\. What is not saved/);
  await restart.tap({ force: true }); // it is off, and can be touched
  await page.locator('#toast', { hasText: 'What is not saved' }).waitFor();
  assert.ok(await page.locator('#ask').isHidden());
  assert.equal(await page.locator('#hosts [data-order=drain][aria-disabled]').count(), 0);
  assert.equal(await page.locator('#hosts tr:has-text("host-1") td:nth-child(3)').textContent(), '–', 'players of a host that did not answer');
  await page.context().close();
}

/** On every page names stay text, nothing is wider than a phone, and the checker for accessibility finds nothing. */
export async function isPlainForAll(browser, at) {
  for (const [how, names] of [[PHONE, ALL], [{ ...LAPTOP, colorScheme: 'dark' }, ALL.slice(0, 1)]]) {
    const page = await open(browser, at, how, { ...ANSWERS, '/v1/health': FULL });
    for (const name of names) {
      await page.evaluate((hash) => { location.hash = hash; }, name);
      await page.locator(`.page:not([hidden]) :is(td, .events li, .records li, #table-forms input):visible`).first().waitFor();
      if (name.startsWith('players')) await page.locator(name === 'players' ? '#results a' : '#player-data input').first().waitFor();
      await fits(page, name);
      assert.equal(await page.locator('img[src=x]').count(), 0, `markup in a name on ${name}`);
      assert.ok(!(await page.locator('body').innerText()).includes('\u202e'), `a name turns text around on ${name}`);
      await page.evaluate(AXE);
      const found = await page.evaluate(() => window.axe.run(document, { resultTypes: ['violations'] }));
      assert.deepEqual(found.violations.map((v) => `${v.id}: ${v.nodes.map((n) => n.html.slice(0, 120)).join(' ')}`), [], name);
    }
    await page.context().close();
  }
}
