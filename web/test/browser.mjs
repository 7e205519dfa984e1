// Two players in a real browser against a running cluster in dev mode: they see
// each other move, and keep name, place and score through every break.
//   LIMPET_URL=http://127.0.0.1:8080/ node browser.mjs [folder for screenshots]
import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { CHROMIUM, drawSlowly, launch } from './chromium.mjs';
import { hasCompany } from './company.mjs';
import { gather, isSeenMoving, look, PATIENCE, settle, until, walkWhile } from './getabout.mjs';
import { playsInPlayground } from './playground.mjs';
import { playsTables } from './tables.mjs';
import { hearsThatItIsRefused, staysConnectedInBackground } from './connecting.mjs';
import { visit } from './visit.mjs';

const base = process.env.LIMPET_URL ?? 'http://127.0.0.1:8080/';
const shots = process.argv[2] ?? process.env.LIMPET_SHOTS ?? '';
const NEAR = 60; // world units: a limpet's width and a half

if (shots) mkdirSync(shots, { recursive: true });

const browser = drawSlowly(await launch('--host-resolver-rules=MAP pages.example 127.0.0.1'), shots ? 1 : 0.5);
const errors = [];
let failed = false;

async function player(name, pool, viewport) {
  const context = await browser.newContext({ viewport });
  const page = await context.newPage();
  page.setDefaultTimeout(PATIENCE);
  await page.addInitScript(silencer);
  page.on('pageerror', (err) => errors.push(`${name}: ${err.stack ?? err}`));
  page.on('console', (m) => { if (m.type() === 'error' && /Content Security|Uncaught|SyntaxError/.test(m.text())) errors.push(`${name}: ${m.text()}`); });
  await visit(page, new URL(`?bots=off#${pool}`, base).href);
  await page.fill('#name', name);
  await plays(name, page);
  return page;
}

/** Presses the button, and again if a busy cluster says "later". */
async function plays(name, page) {
  await until(`${name} plays`, page, () => {
    const { state, me } = window.limpetDemo;
    if (state === 'lobby') document.querySelector('#play:enabled')?.click();
    return state === 'joined' && me;
  });
}

/** Lets the page's connection stand still: while there is `silence`, what is said waits, and then it comes at once. Both ways. */
function silencer() {
  const waiting = [];
  window.silence = false;
  window.speak = () => { window.silence = false; for (const say of waiting.splice(0)) say(); };
  const soon = (say) => { if (window.silence) waiting.push(say); else say(); };
  window.WebSocket = class extends WebSocket {
    send(data) { soon(() => super.send(data)); }
    set onmessage(heard) { super.onmessage = heard && ((e) => soon(() => heard(e))); }
  };
}

/** Once all that a player did has arrived, it is drawn where the room has it. The tide may carry it on meanwhile. */
async function drawnWhereItIs(name, page) {
  await until(`${name} is drawn where the room has it`, page, () => {
    const { me, shared, inputs } = window.limpetDemo, is = shared.players.get(me.id);
    return inputs.applied === inputs.sent && is.vx === 0 && is.vy === 0 && Math.hypot(me.x - is.x, me.y - is.y) < (shared.tide.level > 0.4 ? 10 : 0.1);
  });
}

/** A third player clicks through the lobby: sees it change, turns its pages,
 * asks for seats, joins from the list, and is given any pool. */
async function lobby(ann, pool) {
  const context = await browser.newContext({ viewport: { width: 900, height: 800 } });
  const page = await context.newPage();
  page.on('pageerror', (err) => errors.push(`lobby: ${err.stack ?? err}`));
  page.setDefaultTimeout(PATIENCE);
  await visit(page, base);
  const row = (name) => page.locator('#pools button', { hasText: name });
  await page.locator('#pools[data-hosts="3/3"]').waitFor();
  await row(pool).filter({ hasText: '2 / 50' }).waitFor();
  await page.fill('#name', 'Cid');
  await row(pool).click();
  await until('Cid plays in the pool of the list', page, (id) => window.limpetDemo.state === 'joined' && window.limpetDemo.room === id, `arena/${pool}`);
  await page.click('#out');
  await until('Cid is in the lobby again', page, () => window.limpetDemo.state === 'lobby');

  // Seven more pools, made behind its back, come up by themselves, on two pages.
  await page.evaluate(async (tag) => {
    const { connect } = await import('./client/limpet.js');
    window.others = connect(location.href.replace(/^http/, 'ws').replace(/#.*/, ''));
    const join = (name) => window.others.join('arena', name, { data: { name: 'Dan', hue: 18 } })
      .catch((err) => { if (err.retryable) return join(name); throw err; });
    await Promise.all(Array.from({ length: 7 }, (_, i) => join(`aaa-${tag}-${i}`)));
  }, pool);
  await row(`aaa-${pool}-5`).waitFor();
  await page.waitForFunction(() => document.querySelectorAll('#pools button').length === 6);
  await shot(page, 'lobby');
  await page.click('#more');
  await row(`aaa-${pool}-6`).waitFor();
  await page.click('#back');
  await row(`aaa-${pool}-0`).waitFor();
  await page.selectOption('#party', '20');
  await row(`aaa-${pool}-0`).waitFor();
  await page.evaluate(() => { history.replaceState(null, '', location.pathname); window.dispatchEvent(new HashChangeEvent('hashchange')); });
  await plays('Cid', page); // in any
  const given = (await page.evaluate(() => window.limpetDemo.room));
  await page.reload();
  await until('a reload takes Cid up again there', page, (id) => window.limpetDemo.state === 'joined' && window.limpetDemo.room === id, given);
  console.log(`ok: the lobby is live, has pages, and gives ${given}`);
  await context.close();
}

/** On the beach at night a page gets what its player's lantern lights, and nothing of the rest. */
async function lantern() {
  const page = await (await browser.newContext({ viewport: { width: 1000, height: 700 } })).newPage();
  page.setDefaultTimeout(PATIENCE);
  page.on('pageerror', (err) => errors.push(`lantern: ${err.stack ?? err}`));
  await visit(page, new URL('lantern.html', base).href);
  await page.waitForFunction(() => window.room);
  const from = await page.evaluate(() => ({ ...window.room.shared.players.get(window.room.member) }));
  await page.keyboard.down(from.x > 2_000 ? 'ArrowLeft' : 'ArrowRight');
  // Crabs come and go while it walks.
  await page.waitForFunction((x) => {
    const { shared: { players, crabs }, member } = window.room, me = players.get(member);
    window.seen ??= new Set();
    for (const [key, c] of crabs) {
      window.seen.add(key);
      if (Math.hypot(c.x - me.x, c.y - me.y) > 320 * 1.1 + 1) throw new Error(`crab ${key} is in the dark`);
    }
    return Math.abs(me.x - x) > 300 && window.seen.size > crabs.size;
  }, from.x, { polling: 50 });
  await shot(page, 'lantern');
  await page.context().close();
}

async function shot(page, name) { if (shots) await page.screenshot({ path: join(shots, `${name}.png`) }); }

const pool = `test-${Date.now().toString(36)}`;
try {
  const ann = await player('Ann', pool, { width: 1280, height: 800 });
  const bob = await player('Bob', pool, { width: 412, height: 860 });
  await until('Ann sees Bob', ann, () => window.limpetDemo.players.some((p) => p.name === 'Bob' && !p.mine));
  await until('Bob sees Ann', bob, () => window.limpetDemo.players.some((p) => p.name === 'Ann' && !p.mine));
  const tables = playsTables(browser, base, shot).then(() => {}, (err) => err); // beside what follows, as it mostly waits

  await isSeenMoving('Ann', ann, bob);
  await isSeenMoving('Bob', bob, ann);
  console.log('ok: both see each other move');
  const went = await walkWhile(ann, async () => {
    await ann.evaluate(() => { window.silence = true; });
    await until('Ann walks alone for two seconds', ann, () => window.limpetDemo.inputs.sent - window.limpetDemo.inputs.applied >= 40);
    await ann.evaluate(() => window.speak());
  });
  await drawnWhereItIs('Ann', ann);
  assert.ok(went > 150, `Ann went ${went} without an answer`);
  console.log('ok: after two seconds of silence she is where the room has her');
  await gather(ann, 3);
  await gather(bob, 2);
  await settle(ann, 0);
  await settle(bob, 1);
  for (const page of [ann, bob]) {
    const [field, panel] = await Promise.all(['#pool', '#session'].map((part) => page.locator(part).boundingBox()));
    assert.ok(field.y + field.height <= panel.y + 1, 'the panel covers the field');
  }
  await shot(ann, 'playing-wide');
  await shot(bob, 'playing-phone');

  await until('dev mode', ann, () => window.limpetDemo.dev?.length > 0);
  const pages = { Ann: ann, Bob: bob };
  for (const [what, isBack] of Object.entries({
    drop: ({ at }) => window.limpetDemo.events.some((e) => e.kind === 'resumed' && e.at >= at),
    gateway: ({ at }) => window.limpetDemo.events.some((e) => e.kind === 'resumed' && e.at >= at),
    host: ({ epoch }) => window.limpetDemo.epoch > epoch,
  })) {
    const was = { Ann: await look(ann), Bob: await look(bob) }, at = Date.now();
    await ann.evaluate(() => { document.querySelector('#session').open = true; });
    const breaks = async () => {
      await ann.click(`[data-break=${what}]`);
      for (const [name, page] of Object.entries(pages)) {
        if (what !== 'drop' || page === ann) await until(`${name} is back after ${what}`, page, isBack, { at, epoch: was[name].epoch });
      }
    };
    if (what === 'host') {
      await walkWhile(ann, async () => { // a host that dies takes along what is not saved yet
        await until('all is saved', ann, (sent) => window.limpetDemo.inputs.durable > sent, was.Ann.inputs.sent);
        await breaks();
      });
      await drawnWhereItIs('Ann', ann);
    } else await breaks();
    for (const [name, page] of Object.entries(pages)) await kept(name, page, was[name], pages, what === 'host' && page === ann);
    await shot(ann, `after-${what}`);
    console.log(`ok: ${what}: name, place and score kept`);
  }
  await lobby(ann, pool);
  await lantern();
  console.log('ok: on the beach at night nothing shows but what is near');
  await isSeenMoving('Ann', ann, bob); // after it all
  await bob.reload();
  await until('a reload takes Bob up again', bob, (id) => window.limpetDemo.state === 'joined' && window.limpetDemo.me?.id === id, (await look(ann)).players.find((p) => p.name === 'Bob').id);
  await shot(bob, 'reloaded-phone');
  console.log('ok: play goes on, and a reload comes back to the same limpet');
  const trouble = await tables;
  if (trouble) throw trouble;
  console.log('ok: two players each play a board and cards, and talk');
  await hearsThatItIsRefused(browser, base.replace('http', 'ws'));
  console.log('ok: a page of another origin hears that it is refused');
  await staysConnectedInBackground(CHROMIUM);
  console.log('ok: a tab in the background stays connected');
  await playsInPlayground(browser, base, shot);
  console.log('ok: the playground shows two players what each sees, over a drain and a kill');
  await hasCompany(browser, base, shot);
  console.log('ok: a lone visitor gets bots, which play on through a crash, and leave when a person comes');
  assert.deepEqual(errors, []);
} catch (err) {
  failed = true;
  console.error(`FAILED: ${err.message}`);
  for (const e of errors) console.error(`page error: ${e}`);
  for (const [i, c] of browser.contexts().entries()) for (const page of c.pages()) await shot(page, `failed-${i}`).catch(() => {});
} finally {
  await browser.close();
}
process.exit(failed ? 1 : 0);

/** Name, score and, unless it walked, place are as they were, and the other's page has it where its own does. */
async function kept(name, page, was, pages, walked) {
  await until(`${name} is connected and up to date`, page, () => window.limpetDemo.state === 'joined' && window.limpetDemo.inputs.kept === 0);
  const now = await look(page);
  assert.equal(now.me.name, name);
  assert.equal(now.me.id, was.me.id, 'the same member');
  assert.ok(now.me.score >= was.me.score, `${name}'s score fell from ${was.me.score} to ${now.me.score}`);
  assert.ok(now.epoch >= was.epoch);
  const moved = Math.hypot(now.me.x - was.me.x, now.me.y - was.me.y);
  assert.ok(walked || moved < NEAR, `${name} was moved by ${Math.round(moved)}`);
  for (const [other, p] of Object.entries(pages)) {
    if (other === name) continue;
    for (const end = Date.now() + PATIENCE; ;) { // the tide may carry on who has walked, for as long as it is in
      const { me } = await look(page), seen = (await look(p)).players.find((q) => q.id === me.id);
      if (seen && !seen.away && Math.hypot(seen.x - me.x, seen.y - me.y) < NEAR) break;
      assert.ok(Date.now() < end, `${other} sees ${JSON.stringify(seen)}, and not ${JSON.stringify(me)}`);
    }
  }
}
