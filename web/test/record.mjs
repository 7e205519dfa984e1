// Records the README's animation: six players in the demo, whose host is killed while they play. It runs in real time,
// on a real cluster, and only the caption is added. It needs img2webp, from Debian's package webp.
//   node record.mjs LIMPET OUTPUT.webp
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { drawSlowly, launch } from './chromium.mjs';
import { look, PATIENCE, until } from './getabout.mjs';
import { visit } from './visit.mjs';

const POOL = 'reef';
const FIELD = { width: 1120, height: 700 }; // has the shape of the pool, so the camera stands still
const WIDTH = 760; // of the animation
const FRAME_MS = 100;
const MAX_BYTES = 1_000_000;

/** @typedef {import('playwright-core').Page} Page */
/** @typedef {{at: number, data: string}} Frame a time in milliseconds, and a JPEG in Base64 */

/** Returns the demo's address once limpet dev is ready. @param {string} data its directory */
async function demoAddress(data) {
  const file = join(data, 'dev.json');
  for (const end = Date.now() + PATIENCE; Date.now() < end; await sleep(100)) {
    const dev = existsSync(file) && JSON.parse(readFileSync(file, 'utf8'));
    if (dev.ready) return dev.demo;
  }
  throw new Error('limpet dev did not get ready');
}

/** Runs in the page. Its player and five others, each on its own connection, chase the nearest shell. @param {string} pool */
async function play(pool) {
  const { connect } = await import('./client/limpet.js');
  const heading = (from) => {
    const distance = (to) => Math.hypot(to.x - from.x, to.y - from.y) || 1;
    const [shell = from] = window.limpetDemo.shells.toSorted((a, b) => distance(a) - distance(b));
    return { x: (shell.x - from.x) / distance(shell), y: (shell.y - from.y) / distance(shell) };
  };
  for (const [name, hue] of Object.entries({ Dara: 15, Gus: 205, Hana: 140, Ivo: 270, Juno: 320 })) {
    const room = await connect().join('arena', pool, { data: { name, hue } });
    setInterval(() => room.send({ type: 'Step', ...heading(room.shared.players.get(room.member)) }), 50);
  }
  setInterval(() => {
    const { x, y } = heading(window.limpetDemo.me);
    for (const [code, pull] of Object.entries({ ArrowLeft: -x, ArrowRight: x, ArrowUp: -y, ArrowDown: y })) {
      dispatchEvent(new KeyboardEvent(pull > 0.4 ? 'keydown' : 'keyup', { code }));
    }
  }, 50);
}

/** @param {Page} page @param {string} text @param {string} color */
const caption = (page, text, color) => page.evaluate(([textContent, background]) => {
  const line = document.getElementById('caption') ?? document.body.appendChild(document.createElement('p'));
  Object.assign(line, { id: 'caption', textContent });
  line.style.cssText = `position: fixed; left: 50%; top: 600px; z-index: 99; translate: -50%; padding: 10px 22px; border-radius: 12px;
    font: bold 30px system-ui; white-space: nowrap; color: white; background: ${background}`;
}, [text, color]);

/** Kills the room's host, and checks that the players are still there. @param {Page} page @returns {Promise<Frame[]>} */
async function film(page) {
  const hostOf = ({ host }) => host.split('#')[0];
  const members = ({ players }) => players.map((p) => p.id).sort();
  const before = await look(page);
  await caption(page, `Six players in a room on ${hostOf(before)}`, '#0b3443');
  await sleep(6000); // until everybody has shells to lose

  const frames = [];
  const session = await page.context().newCDPSession(page);
  session.on('Page.screencastFrame', ({ data, metadata, sessionId }) => {
    const at = Math.round(metadata.timestamp * 1000);
    if (frames.length === 0 || at - frames.at(-1).at > 0.7 * FRAME_MS) frames.push({ at, data });
    session.send('Page.screencastFrameAck', { sessionId }).catch(() => {}); // the browser may have closed
  });
  await session.send('Page.startScreencast', { format: 'jpeg', quality: 95, maxWidth: WIDTH });
  await sleep(2000);
  await caption(page, `kill -9 ${hostOf(before)}`, '#b3261e');
  await page.dispatchEvent('[data-break=host]', 'click');
  await sleep(1500); // to read the caption
  await until('another host runs the room', page, (epoch) => window.limpetDemo.epoch > epoch, before.epoch);
  const after = await look(page);
  assert.deepEqual(members(after), members(before));
  await caption(page, `The same game goes on, on ${hostOf(after)}`, '#17663a');
  await sleep(2500);
  await session.send('Page.stopScreencast');
  return frames;
}

/** Returns the file of an animation with the best quality that fits. @param {Frame[]} frames @param {string} dir */
function encode(frames, dir) {
  const animation = join(dir, 'animation.webp');
  const inputs = frames.flatMap(({ at, data }, i) => {
    const file = join(dir, `${i}.jpg`);
    writeFileSync(file, data, 'base64');
    return ['-d', String((frames[i + 1]?.at ?? at + FRAME_MS) - at), file];
  });
  for (const quality of ['70', '55', '40', '25']) {
    execFileSync('img2webp', ['-lossy', '-q', quality, ...inputs, '-o', animation]);
    if (statSync(animation).size < MAX_BYTES) return animation;
  }
  throw new Error(`the animation does not fit into ${MAX_BYTES} bytes`);
}

const [limpet, output] = process.argv.slice(2);
assert.ok(output, 'usage: node record.mjs LIMPET OUTPUT.webp');
const work = mkdtempSync(join(tmpdir(), 'limpet-record-')), data = join(work, 'cluster');
const dev = spawn(limpet, ['dev', '--port', '0', '--data', data], { stdio: ['ignore', 'ignore', 'inherit'] });
const exited = once(dev, 'exit');
let browser;
try {
  browser = drawSlowly(await launch(), WIDTH / FIELD.width);
  const page = await (await browser.newContext({ viewport: FIELD })).newPage();
  await visit(page, `${await demoAddress(data)}?bots=off#${POOL}`);
  await page.fill('#name', 'Ann');
  await page.click('#play');
  await until('Ann plays', page, () => window.limpetDemo.me && window.limpetDemo.dev);
  await page.evaluate(() => { document.querySelector('#session').open = true; });
  const panel = await page.locator('#session').boundingBox();
  await page.setViewportSize({ width: FIELD.width, height: FIELD.height + Math.round(panel.height) });
  await page.evaluate(play, POOL);
  await until('all six play', page, () => window.limpetDemo.players.length === 6);
  const frames = await film(page);
  await page.close();
  copyFileSync(encode(frames, work), output);
} finally {
  await browser?.close();
  dev.kill('SIGINT');
  await exited;
  rmSync(work, { recursive: true });
}
