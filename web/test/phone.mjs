// The demo and the playground on a phone with a slow connection, where people tap twice and reload.
//   limpet dev --latency 200ms
//   LIMPET_URL=http://127.0.0.1:8080/ LIMPET_CONSOLE=http://127.0.0.1:7412/console/ node phone.mjs [names of tests]
import assert from 'node:assert/strict';
import { drawSlowly, launch } from './chromium.mjs';
import { breakable } from './starter.mjs';
import { doubleTap, fits, openPhone, shoot, tapTwice } from './touch.mjs';
import { visit } from './visit.mjs';

const base = process.env.LIMPET_URL ?? 'http://127.0.0.1:8080/';
const browser = drawSlowly(await launch());
const errors = [];
const at = (path) => new URL(path, base).href;
const open = (path) => openPhone(browser, at(path), errors);
const texts = (page, selector) => page.locator(selector).allInnerTexts();
const shows = (page, selector, hasText) => page.locator(selector, { hasText }).first().waitFor();
const unique = () => `phone-${Date.now().toString(36)}`;

/** Enters a small sample under a name, and again if a busy cluster says "later". */
async function sit(page, name) {
  await page.fill('#name', name);
  do {
    await tapTwice(page, '#enter button');
    await page.waitForFunction(() => !document.querySelector('#enter button').disabled);
  } while (await page.isVisible('#enter'));
  return page;
}

async function reload(page) {
  await page.reload();
  await page.locator('#room').waitFor();
  assert.ok(await page.isHidden('#enter'));
}

async function chat() {
  const name = 'Александрапетров', line = 'あ'.repeat(500);
  const page = await sit(await open(`chat.html#${unique()}`), name);
  await page.fill('#text', line);
  await doubleTap(page, '#say button');
  await shows(page, '#lines p', line);
  assert.deepEqual([await texts(page, '#members li'), await texts(page, '#lines p')], [[name], [`${name}: ${line}`]]);
  await reload(page);
  assert.deepEqual(await texts(page, '#members li'), [name]);
  await shoot(page, 'chat');

  // A seat that a new tab takes back gets the name that was typed there.
  const address = page.url(), tab = await page.context().newPage();
  await page.close();
  await visit(tab, address);
  assert.equal(await tab.inputValue('#name'), name);
  await sit(tab, 'Sasha');
  await shows(tab, '#members li', /^Sasha$/);
}

async function boards() {
  const pages = [];
  for (const name of ['Ann', 'Bob', 'Cid', 'Александрапетров']) pages.push(await sit(await open('board.html'), name));
  for (const page of pages) await shows(page, '#turn', /^(Your turn|\S+ is thinking)/);
  assert.deepEqual(await texts(pages[3], '#seats li'), ['Cid', 'Александрапетров']);
  assert.equal(await pages[0].locator('#cells button').count(), 42);

  const [mover, other] = await pages[2].locator('#cells button:enabled').count() ? [pages[2], pages[3]] : [pages[3], pages[2]];
  await mover.evaluate(() => new MutationObserver(() => { window.told ||= document.querySelector('#notice').textContent; })
    .observe(document.querySelector('#notice'), { childList: true }));
  await tapTwice(mover, '#cells button');
  await reload(other);
  await shows(other, '#turn', 'Your turn');
  assert.equal(await other.locator('#cells .first, #cells .second').count(), 1);
  assert.ok(!await mover.evaluate(() => window.told), 'the second tap was sent');
  await shoot(other, 'board');

  const watcher = await sit(await open(other.url()), 'Eve');
  await shows(watcher, '#turn', 'You are watching');
}

async function cards() {
  const path = `cards.html#${unique()}`, ann = await sit(await open(path), 'Ann');
  await sit(await open(path), 'Bob');
  await ann.locator('#hand button').first().waitFor();
  const hand = await texts(ann, '#hand button');
  await reload(ann);
  assert.equal(await ann.locator('#seats li').count(), 2);
  const now = await texts(ann, '#hand button'); // she may have run out of time, and drawn
  assert.ok(hand.every((card) => now.includes(card)), `her hand was ${hand}, and is ${now}`);
  await shoot(ann, 'cards');
}

async function play(page, name) {
  await page.fill('#name', name);
  do {
    await tapTwice(page, '#play');
    await page.waitForFunction(() => !document.querySelector('#play').disabled);
  } while (await page.isVisible('#lobby'));
  await page.waitForFunction((wanted) => window.limpetDemo.me?.name === wanted, name);
}

async function namesFollowThePlayer() {
  const pool = `?bots=off#${unique()}`, name = 'さくらんぼだいすきです', page = await open(pool);
  const isInLantern = async (wanted) => {
    await visit(page, at('lantern.html'));
    await page.waitForFunction((n) => window.room?.shared.players.get(window.room.member).name === n, wanted);
  };
  await play(page, 'Ann');
  await isInLantern('Ann');
  await visit(page, at(pool)); // it returns to its seat
  await page.tap('#out');
  await page.locator('#lobby').waitFor();
  await play(page, name);
  await isInLantern(name);
  await shoot(page, 'lantern');
  await visit(page, at('chat.html'));
  assert.equal(await page.inputValue('#name'), name);
}

/** Returns the overlays that cover the player's limpet. */
const coverings = () => {
  const { x, y } = window.limpetDemo.screen(window.limpetDemo.me), radius = 12;
  return ['place', 'tide', 'scores', 'toast', 'dash', 'session'].filter((id) => {
    const box = document.getElementById(id).getBoundingClientRect();
    return x + radius > box.left && x - radius < box.right && y + radius > box.top && y - radius < box.bottom;
  });
};

/** Waits for the camera, which follows with a delay. */
async function isInSight(page) {
  for (const end = Date.now() + 60_000; ;) {
    const covering = await page.evaluate(coverings);
    if (covering.length === 0) return;
    assert.ok(Date.now() < end, `the limpet is below ${covering}`);
    await page.evaluate(() => new Promise(requestAnimationFrame));
  }
}

async function breaks() {
  const page = await open(`#${unique()}`); // with bots, which fill the scores
  const count = (kind) => page.evaluate((k) => window.limpetDemo.events.filter((e) => e.kind === k).length, kind);
  await play(page, 'Ann');
  const id = await page.evaluate(() => window.limpetDemo.me.id);
  await page.reload();
  await page.waitForFunction((was) => window.limpetDemo.me?.id === was, id);
  await page.locator('#session-more', { hasText: 'Break it' }).tap();
  await doubleTap(page, '[data-break=drop]');
  await shows(page, '#toast', /connection lost|reconnected/);
  await isInSight(page);
  await shoot(page, 'dropped');
  await page.locator('[data-break=host]:enabled').waitFor();
  assert.equal(await count('break'), 1);

  await tapTwice(page, '[data-break=host]');
  await shows(page, '#log li', 'took over the pool');
  await page.locator('[data-break=host]:enabled').waitFor();
  await page.keyboard.press('Space');
  await page.waitForFunction(() => window.limpetDemo.me.cool > 0); // it dashes
  assert.equal(await count('break'), 2);
  await shoot(page, 'crashed');

  await page.keyboard.down('ArrowUp');
  await page.waitForFunction(() => window.limpetDemo.me.y < 30);
  await isInSight(page);
  await shoot(page, 'top');
  await page.waitForFunction(() => window.limpetDemo.dev.every((node) => node.state === 'up'));
}

async function playground() {
  const page = await open('playground/');
  await page.selectOption('#kind', 'board');
  await page.fill('#room', unique());
  const players = page.locator('.player[data-state=joined]');
  for (const [i, press] of [doubleTap, tapTwice].entries()) {
    await press(page, '#join button');
    await players.nth(i).waitFor();
  }
  assert.equal(await page.locator('.player').count(), 2);
  await page.reload();

  const second = players.nth(1); // who begins
  await second.getByLabel('Input', { exact: true }).fill('{"type":"Drop","column":3}');
  await second.locator('.composer .strong').evaluate((send) => { send.click(); send.click(); send.click(); });
  await second.locator('.sent li', { hasText: /2 × .*failed: it is not your turn/s }).waitFor();
  await second.locator('.sent li', { hasText: /durable/ }).waitFor();
  await second.getByText('Request', { exact: true }).tap();
  await second.locator('.sent li .bad', { hasText: 'bad_request' }).waitFor();
  await second.locator('.sent').scrollIntoViewIfNeeded();
  await shoot(page, 'playground');
}

async function operate(path, body) {
  const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
  const response = await fetch(new URL(`/v1/${path}`, process.env.LIMPET_CONSOLE ?? 'http://127.0.0.1:7412/'), init);
  assert.ok(response.ok, await response.text());
}

const joinAgain = (page) => Promise.all([page.waitForEvent('load'), page.getByRole('button', { name: 'Join again' }).tap()]);
const cut = (page, is) => page.evaluate((value) => { window.cut = value; if (value) for (const s of window.sockets) s.close(); }, is);

/** Each sample shows a notice and the reason of an end, and then lets the player in again. */
async function ends() {
  const name = 'W'.repeat(16), link = `https://example.com/${'rules'.repeat(20)}`;
  for (const [kind, playing] of Object.entries({ arena: '#scores .me', lantern: '#told:not(:empty)', chat: '#members li', board: '#seats li', cards: '#seats li' })) {
    const id = `${unique()}-of-the-long-tide`, room = `${kind}/${id}`, page = await open(`${kind === 'arena' ? '?bots=off' : `${kind}.html`}#${id}`);
    if (kind === 'arena') await play(page, name);
    else if (kind !== 'lantern') await sit(page, name);
    await page.locator(playing).first().waitFor();
    await fits(page, kind);
    await operate('notice', { room, text: 'This room closes soon.' });
    await shows(page, '#limpet-overlay #notice', 'closes soon');
    await operate('close', { room, reason: `see ${link}` });
    await shows(page, '#end', link);
    await fits(page, `${kind}-ended`);
    await joinAgain(page);
    await page.locator(playing).first().waitFor();
    await page.context().close();
  }
}

async function lobby() {
  const ann = await open('?bots=off');
  await ann.evaluate(async () => {
    const { connect } = await import('./client/limpet.js');
    await connect().join('arena', '', { data: { name: 'W'.repeat(16), hue: 18 } });
  });
  await ann.locator('#pools button').first().waitFor();
  await fits(ann, 'lobby');
  await ann.press('#party', 'ArrowDown');
  assert.equal(await ann.inputValue('#party'), '2');
}

async function chatKeepsALine() {
  const id = unique(), page = await open('icon.svg');
  await page.addInitScript(breakable);
  await visit(page, at(`chat.html#${id}`));
  await sit(page, 'Ann');
  await cut(page, true);
  await shows(page, '#status', 'Reconnecting');
  await page.fill('#text', 'still there?');
  await page.press('#text', 'Enter');
  await operate('close', { room: `chat/${id}` });
  await cut(page, false);
  await joinAgain(page);
  assert.equal(await page.inputValue('#text'), 'still there?');
}

async function anUpdateWaitsForInputs() {
  const id = unique(), page = await open('icon.svg');
  await page.addInitScript(breakable);
  await visit(page, at('chat.html'));
  await page.evaluate(async (name) => {
    const [{ connect }, { showOverlay }] = await Promise.all([import('./client/limpet.js'), import('./client/overlay.js')]);
    window.client = connect();
    window.room = await showOverlay(window.client).watch(window.client.join('chat', name));
    addEventListener('beforeunload', () => sessionStorage.setItem('kept', window.room.kept));
  }, id);
  await cut(page, true);
  await page.evaluate(() => {
    window.room.send({ type: 'Say', text: 'unsaved' });
    window.client.emit('update', { version: 'v2', reload: true });
  });
  await shows(page, '#update', 'new version');
  await Promise.all([page.waitForEvent('load'), cut(page, false)]);
  assert.equal(await page.evaluate(() => sessionStorage.getItem('kept')), '0');
}

let failed = false;
const tests = [chat, boards, cards, namesFollowThePlayer, playground, ends, lobby, chatKeepsALine, anUpdateWaitsForInputs, breaks], chosen = process.argv.slice(2);
for (const test of tests.filter(({ name }) => chosen.length === 0 || chosen.includes(name))) {
  try {
    await test();
    assert.deepEqual(errors.splice(0), []);
    console.log(`ok: ${test.name}`);
  } catch (err) {
    failed = true;
    console.error(`FAILED: ${test.name}: ${err.stack}`, ...errors.splice(0));
    for (const [i, page] of browser.contexts().flatMap((c) => c.pages()).entries()) await shoot(page, `failed-${test.name}-${i}`);
  }
  await Promise.all(browser.contexts().map((context) => context.close()));
}
await browser.close();
process.exit(failed ? 1 : 0);
