// Plays the game of the present folder, which limpet new made, in a real browser and beside its own bot. Arguments: the
// page's address, the game's name, and, to have the time printed, when it was begun in Unix milliseconds.
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { existsSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { drawSlowly, launch } from './chromium.mjs';
import { WebSocket } from 'ws';
import { connect } from '../client/limpet.js';

const [url, game, begun] = process.argv.slice(2);
const browser = drawSlowly(await launch());
const errors = [];
let bot;
try {
  const page = await (await browser.newContext()).newPage();
  page.setDefaultTimeout(60_000);
  page.on('pageerror', (err) => errors.push(err.stack ?? String(err)));
  await page.goto(url);
  await page.waitForSelector('canvas, main');
  if (begun) console.log(`${game}: ${((Date.now() - Number(begun)) / 1000).toFixed(1)} s from limpet new to the page playing`);
  execFileSync('go', ['build', '-o', 'bot', './bots'], { stdio: 'inherit' });
  bot = spawn('./bot', ['-url', url.replace(/^http/, 'ws')], { stdio: 'inherit' });
  if (existsSync('web/node_modules/phaser')) {
    await step(page);
  } else if (await page.$('canvas')) {
    await run(page);
    if (begun) await inPlayground();
    await save(page);
    if (begun) await hooks();
    if (begun) await edit(page);
  } else {
    await takeTurns(page);
  }
} catch (err) {
  console.error(`FAILED: ${err.stack}`);
  process.exitCode = 1;
} finally {
  bot?.kill();
  await browser.close();
}
assert.deepEqual(errors, []);

/** The real-time game: the page's player runs where one clicks, and the bot gets a coin. @param {import('playwright-core').Page} page */
async function run(page) {
  await page.click('canvas', { position: { x: 300, y: 200 } });
  await page.evaluate(async (name) => {
    const { connect } = await import(new URL('client/limpet.js', location.href).href);
    const room = await connect().join(name, 'one');
    const all = () => [...room.shared.players.values()];
    await new Promise((resolve) => room.follow(() => {
      if (all().some((p) => p.coins > 0) && all().some((p) => p.x === 300 && p.y === 200)) resolve(undefined);
    }));
    await room.leave();
  }, game);
  const drawn = await page.evaluate(() => document.querySelector('canvas')?.getContext('2d')?.getImageData(0, 0, 800, 500).data.some((v) => v > 0));
  assert.ok(drawn, 'the page shows nothing');
}

/** The playground joins the page's room, and has a form for the game's input. */
async function inPlayground() {
  const page = await (await browser.newContext()).newPage();
  page.on('pageerror', (err) => errors.push(err.stack ?? String(err)));
  await page.goto(new URL('playground/', url).href);
  await page.getByText(/^one · /).click();
  await page.getByLabel('x', { exact: true }).fill('40');
  await page.getByLabel('y', { exact: true }).fill('300');
  await page.getByText('Send', { exact: true }).click();
  await page.locator('.tree').getByText(/x\s*40\s*y\s*300/).first().waitFor();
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
  await page.waitForSelector('canvas');
  const room = readFileSync('game/game.go', 'utf8');
  writeFileSync('game/game.go', `${room}\nvar x = nonsense\n`);
  await panel.getByText('undefined: nonsense').waitFor();
  for (const code of [room.replace(/Coins +int/, 'Coins [1]string').replace('p.Coins++', ''), room]) {
    writeFileSync('game/game.go', code);
    await panel.getByText(`room ${game}/one does not load`).waitFor(); // what it has saved is of the other type
    await panel.getByRole('button').click();
    await panel.waitFor({ state: 'detached' });
    await page.waitForSelector('canvas');
  }
}

/** The game in Phaser: the page's player runs by keys, and the bot gets a star. @param {import('playwright-core').Page} page */
async function step(page) {
  await page.keyboard.down('ArrowUp');
  const client = connect(url.replace(/^http/, 'ws'), { WebSocket });
  const room = await client.join(game, 'one'), all = () => [...room.shared.players.values()];
  await new Promise((resolve) => room.follow(() => {
    if (all().some((p) => p.stars > 0) && all().some((p) => p.x === 400 && p.y === 18)) resolve(undefined);
  }));
  await room.leave();
  client.close();
  const drawn = async () => {
    const shot = (await page.locator('canvas').screenshot()).toString('base64');
    return await page.evaluate(async (png) => {
      const image = await createImageBitmap(await (await fetch(`data:image/png;base64,${png}`)).blob());
      const pen = new OffscreenCanvas(image.width, image.height).getContext('2d');
      pen?.drawImage(image, 0, 0);
      return String(pen?.getImageData(412, 18, 1, 1).data.slice(0, 3));
    }, shot);
  };
  for (const end = Date.now() + 60_000; await drawn() !== '255,127,80';) { // who is there may be the last page's player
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

/** The turn-based game, to its end. @param {import('playwright-core').Page} page */
async function takeTurns(page) {
  const over = /You (win|lose)!|A draw/;
  for (let text = ''; !over.test(text); text = await page.innerText('p')) {
    await page.waitForFunction(() => document.querySelector('button:enabled') || /!|draw/.test(document.querySelector('p')?.textContent ?? ''));
    await page.evaluate(() => /** @type {HTMLElement | null} */ (document.querySelector('button:enabled'))?.click());
  }
}
