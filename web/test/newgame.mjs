// Plays the game of the present folder, which limpet new made, in a real browser and beside its own bot. Arguments: the
// page's address, the game's name, and, to have the time printed, when it was begun in Unix milliseconds.
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { existsSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { drawSlowly, launch } from './chromium.mjs';
import { connect } from '../client/limpet.js';
import { tradesInPlayground } from './playground.mjs';
import { breakable, fitsAPhone, joinsAgain, reconnects, tap } from './starter.mjs';
import { fits, openPhone } from './touch.mjs';
import { consoleNamesPlayers, playgroundProposesJoins } from './world-tools.mjs';
import { checkTypes, meet } from './world.mjs';

const [url, game, begun] = process.argv.slice(2);
const browser = drawSlowly(await launch());
const errors = [];
let bot;
try {
  const page = await (await browser.newContext({ hasTouch: true })).newPage();
  await page.addInitScript(breakable);
  page.setDefaultTimeout(60_000);
  page.on('pageerror', (err) => errors.push(err.stack ?? String(err)));
  await page.goto(url);
  await page.waitForSelector('#players .me, #travel:not([hidden])');
  if (begun) console.log(`${game}: ${((Date.now() - Number(begun)) / 1000).toFixed(1)} s from limpet new to the page playing`);
  if (begun) await fitsAPhone(page);
  const world = await page.$('#travel');
  if (!world) {
    if (begun) await joinsAgain(page, game);
    execFileSync('go', ['build', '-o', 'bot', './bots'], { stdio: 'inherit' });
    bot = spawn('./bot', ['-url', url.replace(/^http/, 'ws')], { stdio: 'inherit' });
  }
  await reconnects(page);
  if (world) {
    await meet(page, (err) => errors.push(err.stack ?? String(err)));
    if (begun) checkTypes();
    if (begun) await page.goto(new URL('playground/', url).href).then(() => tradesInPlayground(page));
    if (begun) await playgroundProposesJoins(browser, url, errors);
    if (begun) await consoleNamesPlayers(browser, url, errors);
  } else if (existsSync('web/node_modules/phaser')) {
    await step(page);
  } else if (await page.$('canvas')) {
    await run(page);
    if (begun) await twoTabs();
    if (begun) await inPlayground();
    await save(page);
    if (begun) await hooks();
    if (begun) await edit(page);
  } else {
    await takeTurns(page);
    if (await page.$('#leave')) await comesBack();
  }
} catch (err) {
  console.error(`FAILED: ${err.stack}`);
  process.exitCode = 1;
} finally {
  bot?.kill();
  await browser.close();
}
assert.deepEqual(errors, []);

/**
 * Steers the page's player by touch, mouse and keys, while the bot scores. Another player watches, and then drops.
 * @param {import('playwright-core').Page} page @param {number} tolerance in units of the field
 */
async function steer(page, tolerance) {
  const client = connect(url.replace(/^http/, 'ws'));
  try {
    const room = await client.join(game, 'one');
    const name = await page.locator('#players .me').evaluate((row) => row.firstChild?.textContent);
    const seat = ['Coral', 'Sky', 'Lime', 'Lilac', 'Mint', 'Rose', 'Sand', 'Pearl'].indexOf(name);
    const [me] = [...room.shared.players].find(([, p]) => p.seat === seat);
    const until = (what, ok) => new Promise((resolve, reject) => {
      setTimeout(() => reject(new Error(`waited in vain until ${what}`)), 60_000).unref();
      room.follow(({ players }) => { if (ok(players.get(me), [...players.values()])) resolve(undefined); });
    });
    const at = (x, y) => until(`the player is at ${x}, ${y}`, (p) => Math.hypot(p.x - x, p.y - y) <= tolerance);
    await tap(page, 'touchscreen', 450, 150);
    await at(450, 150);
    await page.keyboard.down('ArrowUp');
    await at(450, 20);
    await page.keyboard.up('ArrowUp');
    await tap(page, 'mouse', 300, 200);
    await at(300, 200);
    await until('the bot scores', (p, all) => all.some((q) => q !== p && (q.coins ?? q.stars) > 0));
    await page.locator('#players li:not(.me) b', { hasText: /[1-9]/ }).first().waitFor();
    client.close();
    await page.locator('#players .away').first().waitFor();
  } finally {
    client.close();
  }
}

/** The real-time game. @param {import('playwright-core').Page} page */
async function run(page) {
  await steer(page, 3);
  const drawn = await page.evaluate(() => document.querySelector('canvas')?.getContext('2d')?.getImageData(0, 0, 600, 600).data.some((v) => v > 0));
  assert.ok(drawn, 'the page shows nothing');
}

/** Two tabs that open together are one guest but two players, and a later page is that guest again. */
async function twoTabs() {
  const context = await browser.newContext(), tabs = [await context.newPage(), await context.newPage()];
  const visit = async (tab) => {
    await tab.goto(new URL('players.ts', url).href); // any page of the origin
    return tab.evaluate(async (name) => {
      const { connect } = await import(new URL('client/limpet.js', location.href).href);
      const client = connect({ guest: true }), room = await client.join(name, 'tabs');
      await room.leave();
      return { user: client.user, member: room.member };
    }, game);
  };
  const [a, b] = await Promise.all(tabs.map(visit)), later = await visit(tabs[0]);
  assert.match(a.user, /^guest~/);
  assert.deepEqual([b.user, later.user], [a.user, a.user]);
  assert.notEqual(a.member, b.member);
  await context.close();
}

/** The playground joins the page's room, and has a form for the game's input. */
async function inPlayground() {
  const page = await (await browser.newContext()).newPage();
  page.on('pageerror', (err) => errors.push(err.stack ?? String(err)));
  await page.goto(new URL('playground/', url).href);
  await page.locator('#kind option').first().waitFor({ state: 'attached' });
  await page.fill('#room', 'one');
  await page.locator('#join button').first().click();
  await page.getByLabel('x', { exact: true }).fill('40');
  await page.getByLabel('y', { exact: true }).fill('300');
  await page.getByText('Send', { exact: true }).click();
  await page.locator('.tree').getByText(/x\s*40\s*y\s*300/).first().waitFor();
  await page.getByText('Spectate').click();
  const spectator = page.locator('.player', { has: page.locator('.facts', { hasText: 'spectator' }) });
  await spectator.locator('.tree').getByText(/x\s*40\s*y\s*300/).first().waitFor();
  assert.equal(await spectator.locator('.composer').count(), 0);
  await page.close();
}

/** Pages that limpet dev serves may have types by hand, load anew when they are saved, and show what does not build. @param {import('playwright-core').Page} page */
async function edit(page) {
  const code = readFileSync('web/main.ts', 'utf8');
  const panel = page.locator('#limpet-dev');
  writeFileSync('web/main.ts', `${code}const shown: string | null = 'typed';\ndocument.title = shown!;\n`);
  await page.waitForFunction(() => document.title === 'typed');
  writeFileSync('web/main.ts', `${code}let a b;\n`);
  await panel.getByText(`web/main.ts:${code.split('\n').length}:6`).waitFor();
  writeFileSync('web/main.ts', code);
  await page.waitForSelector('#players .me');
  const room = readFileSync('game/game.go', 'utf8');
  writeFileSync('game/game.go', `${room}\nvar x = nonsense\n`);
  await panel.getByText('undefined: nonsense').waitFor();
  for (const code of [room.replace(/Coins +int/, 'Coins [1]string').replace(/p\.Coins\+\+.*/, 'false {').replace('p.Coins = 0', '_ = p'), room]) {
    writeFileSync('game/game.go', code);
    await panel.getByText(`room ${game}/one does not load`).waitFor(); // what it has saved is of the other type
    await panel.getByRole('button').click();
    await panel.waitFor({ state: 'detached' });
    await page.waitForSelector('#players .me');
  }
}

/** The game in Phaser. @param {import('playwright-core').Page} page */
async function step(page) {
  await steer(page, 12);
  const hex = await page.locator('#players .me').evaluate((row) => row.style.getPropertyValue('--color'));
  const color = String([1, 3, 5].map((at) => parseInt(hex.slice(at, at + 2), 16)));
  const drawn = async () => {
    const shot = (await page.locator('canvas').screenshot()).toString('base64');
    return await page.evaluate(async (png) => {
      const image = await createImageBitmap(await (await fetch(`data:image/png;base64,${png}`)).blob());
      const pen = new OffscreenCanvas(image.width, image.height).getContext('2d');
      pen?.drawImage(image, 0, 0);
      return String(pen?.getImageData(image.width / 2, image.height * 211 / 600, 1, 1).data.slice(0, 3));
    }, shot);
  };
  for (const end = Date.now() + 60_000; await drawn() !== color;) { // another player may be passing
    assert.ok(Date.now() < end, 'the player is not drawn where it is');
  }
}

/** A change of the real-time game is saved while it is played, and played at once. @param {import('playwright-core').Page} page */
async function save(page) {
  const player = await page.evaluateHandle(async (name) => {
    const { connect } = await import(new URL('client/limpet.js', location.href).href);
    const room = await connect().join(name, 'one');
    /** @type {string[]} */
    const lost = [];
    for (const event of ['dropped', 'rewound', 'gap', 'left']) room.on(event, () => lost.push(event));
    return { room, lost };
  }, game);
  const code = readFileSync('game/game.go', 'utf8');
  const saved = Date.now();
  writeFileSync('game/game.go', code.replace(/\) Tick\(.*\{/, '$&\n\tg.state.Coin = Point{99.5, 99.5}'));
  await page.waitForFunction((p) => p.room.shared.coin.x === 99.5, player, { polling: 20 });
  console.log(`${game}: ${((Date.now() - saved) / 1000).toFixed(1)} s from saving a file to the new code playing`);
  assert.deepEqual(await player.evaluate((p) => p.lost), [], 'a player noticed the new build');
}

/** Another page of the game, in React. */
async function hooks() {
  const page = await (await browser.newContext()).newPage();
  page.on('pageerror', (err) => errors.push(err.stack ?? String(err)));
  symlinkSync(fileURLToPath(new URL('node_modules', import.meta.url)), 'web/node_modules');
  writeFileSync('web/hooks.tsx', `
    import { StrictMode } from 'react';
    import { createRoot } from 'react-dom/client';
    import { useRoom, useShared } from './client/react.js';
    function Page() {
      const { state, room } = useRoom('${game}', 'one');
      return <p>{state}: {useShared(room, ({ players }) => players.size)}</p>;
    }
    createRoot(document.body).render(<StrictMode><Page /></StrictMode>);`);
  writeFileSync('web/hooks.html', '<!doctype html><body></body><script type="module" src="./hooks.tsx"></script>');
  await page.goto(new URL('hooks.html', url).href);
  await page.getByText(/^joined: [1-9]/).waitFor();
  await page.close();
  for (const file of ['web/node_modules', 'web/hooks.tsx', 'web/hooks.html']) rmSync(file);
}

/** The turn-based game, to its end: by touch, mouse and keys in turn. @param {import('playwright-core').Page} page */
async function takeTurns(page) {
  const open = '#board [aria-disabled=false]';
  const ways = [(cell) => cell.tap(), (cell) => cell.click(), (cell) => cell.press('Enter')];
  for (let move = 0; ; move++) {
    const next = await page.waitForFunction((open) => document.querySelector(open) ?? /!|draw/.test(document.querySelector('#turn')?.textContent ?? ''), open);
    const cell = next.asElement();
    if (!cell) break;
    await ways[move % 3](cell);
    await page.waitForFunction((cell) => /[XO]/.test(cell.className), cell);
  }
  assert.equal(await page.locator('#players li').count(), 2);
  bot.kill();
  await page.locator('#players .away').waitFor();
}

/** A game of turns waits for a player who has closed her page, and ends when she leaves it. */
async function comesBack() {
  const first = await openPhone(browser, url, errors), context = first.context();
  await first.getByText('Waiting for a player').waitFor();
  const [bob] = await Promise.all([context.waitForEvent('page'), first.getByText('Add a player').tap()]);
  await first.getByText('Your turn').waitFor();
  await first.getByLabel('Square 5').tap();
  await bob.getByText('Your turn').waitFor();
  await first.close();
  await bob.locator('#players .away').waitFor();
  await bob.getByLabel('Square 1').tap();

  const returns = async () => {
    const page = await context.newPage();
    await page.goto(url);
    for (const label of ['Square 5: X', 'Square 1: O']) await page.getByLabel(label).waitFor();
    await page.getByText('Your turn').waitFor();
    return page;
  };
  const second = await returns(), third = await returns();
  await second.getByText('You are playing in another window').waitFor();
  await fits(third, 'turns');
  await Promise.all([third.waitForEvent('load'), third.getByText('Leave this game').tap()]);
  await bob.getByLabel('Square 5: empty').waitFor();
  await context.close();
}
