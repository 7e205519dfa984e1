// Plays the demo and the world template in Firefox and WebKit: firefox-webkit.mjs LIMPET [firefox|webkit]
// LIMPET_SHOTS names a folder for screenshots.
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { ENTER, firefox, LEFT, RIGHT, TAB, until, webkit } from './webdriver.mjs';

const [limpet, only] = process.argv.slice(2), root = fileURLToPath(new URL('../..', import.meta.url));
const work = mkdtempSync(join(tmpdir(), 'limpet-browsers-')), clusters = [];
const BUILD_MS = 600_000;
let demo, world;

/** Runs limpet dev in a directory, and returns its address. */
async function develop(name, cwd) {
  const data = join(work, `${name}.data`);
  const dev = spawn(limpet, ['dev', '--port', '0', '--hosts', '2', '--data', data], { cwd, stdio: ['ignore', 'ignore', 'inherit'] });
  clusters.push(dev);
  const state = () => JSON.parse(readFileSync(join(data, 'dev.json'), 'utf8'));
  await until(`${name} is ready`, () => dev.exitCode !== null || state().ready, BUILD_MS);
  assert.equal(dev.exitCode, null, `limpet dev has ended for ${name}`);
  return { url: state().demo };
}

async function developWorld() {
  await promisify(execFile)(limpet, ['new', 'game', '--template', 'world', '--checkout', root], { cwd: work });
  appendFileSync(join(work, 'game/web/main.ts'), 'Object.assign(globalThis, { client, profile, zone: place });');
  return develop('world', join(work, 'game'));
}

const nodesOf = async ({ url }) => (await (await fetch(`${url}dev/status`)).json()).nodes;
const crash = async (cluster, name) => process.kill((await nodesOf(cluster)).find((node) => node.name === name).pid, 'SIGKILL'); // limpet dev restarts it
const healed = (cluster) => until('all nodes are up', async () => (await nodesOf(cluster)).every((node) => node.state === 'up'));
const shoot = (b, name) => process.env.LIMPET_SHOTS && b.screenshot(join(process.env.LIMPET_SHOTS, `${b.name}-${name}.png`));
const shows = (b, text) => b.until(`the page shows "${text}"`, (wanted) => document.body.innerText.includes(wanted), text);
const overlayShows = (b, text) => b.until(`the overlay shows "${text}"`,
  (wanted) => document.getElementById('limpet-overlay').shadowRoot.getElementById('end').innerText.includes(wanted), text);
const fill = (b, selector, value) => b.until(`there is ${selector}`, (s, v) => (document.querySelector(s).value = v), selector, value);

/** Waits for the world's page to play, and returns who plays where. */
const seatIn = (b) => b.until('the world plays', () => window.zone?.state === 'joined' && { user: window.client.user, room: window.zone.id, member: window.zone.member });

async function theDemo(b) {
  const place = () => b.until('the limpet is there', () => window.limpetDemo.me && { id: window.limpetDemo.me.id, x: window.limpetDemo.me.x });
  await b.goto(`${demo.url}?bots=off#${b.name}`);
  await fill(b, '#name', 'Ann');
  await b.press(`Play in ${b.name}`);
  const { id, x } = await place(), key = x > 500 ? LEFT : RIGHT;
  await b.key('keyDown', key);
  await b.until('the room has moved her', (me, from) => Math.abs(window.limpetDemo.shared.players.get(me).x - from) > 30 && window.limpetDemo.inputs.applied > 5, id, x);
  await b.key('keyUp', key);
  assert.ok(await b.run(() => document.getElementById('pool').getContext('2d').getImageData(99, 99, 1, 1).data.some(Boolean)), 'nothing is drawn');
  await shoot(b, 'demo');
  await b.reload();
  assert.equal((await place()).id, id);
}

/** Lines are sent while a node is down. Each must appear once, from the same member. */
async function crashes(b) {
  const say = async (text) => {
    await fill(b, '#text', text);
    await b.run(() => document.getElementById('say').requestSubmit());
  };
  await b.goto(`${demo.url}chat.html#${b.name}`);
  await fill(b, '#name', 'Ann');
  await b.press('Join');
  await shows(b, 'Invite a friend');
  const { host } = (await (await fetch(`${demo.url}dev/room?room=chat/${b.name}`)).json()).room;
  await crash(demo, host.split('#')[0]);
  await say('without a host');
  await shows(b, 'Ann: without a host');
  await healed(demo);

  await crash(demo, 'gateway-1');
  await say('without a gateway');
  await shows(b, 'Ann: without a gateway');
  const texts = await b.run(() => [...document.querySelectorAll('#members li, #lines p')].map((e) => e.textContent));
  assert.deepEqual(texts, ['Ann', 'Ann: without a host', 'Ann: without a gateway']);
  await healed(demo);
}

async function reloadAndSecondTab(b) {
  const first = await b.newTab(world.url), seat = await seatIn(b);
  assert.match(seat.user, /^guest~/);
  await b.reload();
  assert.deepEqual(await seatIn(b), seat);

  await b.newTab(world.url);
  assert.equal((await seatIn(b)).user, seat.user);
  await b.closeTab();
  await b.choose(first);
  await overlayShows(b, 'another window');
  await shoot(b, 'replaced');
  await b.type(TAB);
  await b.type(ENTER); // on "Join again"
  await b.until('she plays here again', () => window.profile?.state === 'joined');
  assert.equal((await seatIn(b)).user, seat.user);
}

/** Clears the storage but not the cookies, as Safari does after a week. */
async function clearStorage(b) {
  await b.until('the cookie is set', async (framed) => {
    const response = await fetch(`/auth/cookie?base=${encodeURIComponent(`${location.origin}/`)}${framed}`, { method: 'POST' });
    return (await response.json()).guest?.slice(0, 32) === localStorage.getItem(`limpet:guest:${location.host}`).slice(0, 32);
  }, await b.run(() => (window === top ? '' : '&framed')));
  await b.run(() => { window.client.close(); localStorage.clear(); sessionStorage.clear(); });
}

async function theCookieKeepsTheGuest(b) {
  const { user } = await seatIn(b);
  await clearStorage(b);
  await b.reload();
  assert.equal((await seatIn(b)).user, user);
}

async function signIn(b) {
  const { user } = await seatIn(b);
  await b.press('Sign in with Pretend');
  await fill(b, 'input[name=code]', b.name);
  await b.press('Sign in');
  await shows(b, `Signed in with Pretend (${b.name})`);
  assert.equal((await seatIn(b)).user, user);
  await theCookieKeepsTheGuest(b);
  await shows(b, 'Signed in with Pretend');
  await b.press('Sign out');
  await shows(b, 'Sign in with Pretend');
  assert.notEqual((await seatIn(b)).user, user);
}

/** The name localhost makes the portal another site than the game. */
async function aFrameOnAnotherSite(b) {
  const portal = createServer((_, response) => response.writeHead(200, { 'content-type': 'text/html' }).end(`<iframe src="${world.url}" width="700" height="600"></iframe>`));
  await once(portal.listen(0, '127.0.0.1').unref(), 'listening');
  await b.goto(`http://localhost:${portal.address().port}/`);
  await b.enterFrame();
  const seat = await seatIn(b);
  await shows(b, "Open the game's own site");
  await b.reload();
  await b.enterFrame();
  assert.deepEqual(await seatIn(b), seat);
  if (b.name === 'webkit') return; // it gives a frame no cookie
  await clearStorage(b);
  await b.reload();
  await b.enterFrame();
  assert.equal((await seatIn(b)).user, seat.user);
}

async function playIn(launch) {
  const b = Object.assign(await launch(join(work, launch.name)), { name: launch.name });
  try {
    for (const step of [theDemo, crashes, reloadAndSecondTab, theCookieKeepsTheGuest, signIn, aFrameOnAnotherSite]) {
      if (step === reloadAndSecondTab) world = await world;
      const began = Date.now();
      await step(b);
      console.log(`ok: ${b.name}: ${step.name} (${Math.round((Date.now() - began) / 1000)} s)`);
    }
    console.log(`--- PASS: ${b.name} ${b.version}`);
  } catch (err) {
    process.exitCode = 1;
    console.log(err, await b.run(() => `${location.href}\n${document.body.innerText}`).catch(String), `\n--- FAIL: ${b.name} ${b.version}`);
    await shoot(b, 'failed');
  } finally {
    await b.stop();
  }
}

try {
  world = developWorld(); // it compiles while the demo plays
  world.catch(() => {}); // the first step that needs it fails
  demo = await develop('demo', work);
  for (const launch of [firefox, webkit]) if (!only || only === launch.name) await playIn(launch);
} finally {
  await Promise.allSettled([world]);
  await Promise.all(clusters.map((dev) => dev.kill('SIGINT') && once(dev, 'exit')));
  rmSync(work, { recursive: true, force: true, maxRetries: 5 });
}
