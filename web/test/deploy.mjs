// Deploys new builds of a template under an open page, which must reload once for each and keep its seats.
//   node deploy.mjs LIMPET TEMPLATE
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { decode, Type } from '../client/codec.js';
import { drawSlowly, launch } from './chromium.mjs';
import { runsTheGame } from './console-game.mjs';
import { moderates } from './console-moderator.mjs';

const [limpet, template] = process.argv.slice(2);
const work = mkdtempSync(join(tmpdir(), 'limpet-')), game = join(work, 'game'), data = ['--data', join(work, 'data')];
const run = async (cwd, program, ...args) => (await promisify(execFile)(program, args, { cwd })).stdout;
const operate = (build, ...args) => run(work, `./${build}`, ...args, ...data);
const build = (tag) => run(game, limpet, 'build', '--tag', tag, '-o', `../${tag}`);

async function until(what, holds) {
  for (const end = Date.now() + 300_000; !await holds(); await sleep(200)) assert.ok(Date.now() < end, `timeout: ${what}`);
}

async function freeAddress() {
  const probe = createServer().listen(0, '127.0.0.1');
  await once(probe, 'listening');
  const { port } = probe.address();
  await once(probe.close(), 'close');
  return `127.0.0.1:${port}`;
}

let server, stopped, browser;
try {
  await run(work, limpet, 'new', 'game', '--template', template, '--checkout', fileURLToPath(new URL('../..', import.meta.url)));
  if (['react', 'phaser'].includes(template)) await run(game, 'npm', 'install', '--prefix', 'web', '--no-audit', '--no-fund');
  await build('v1');
  const main = join(game, 'main.go');
  writeFileSync(main, readFileSync(main, 'utf8').replace('host.Main(', 'host.SetClientVersions(host.ClientVersions{Minimum: "v2"}); host.Main('));
  appendFileSync(join(game, 'web/index.html'), '<!-- changed -->');
  await build('v2');

  const address = await freeAddress(), url = `http://${address}/`, ops = await freeAddress();
  server = spawn('./v1', ['serve', '--listen', address, '--ops', ops, ...data], { cwd: work, env: { ...process.env, LIMPET_MAX_CPU: '0' }, stdio: 'ignore' });
  stopped = once(server, 'exit');
  await until('the server is ready', () => fetch(`${url}readyz`).then((r) => r.ok, () => assert.equal(server.exitCode, null)));

  browser = drawSlowly(await launch(), 0.5);
  const page = await (await browser.newContext()).newPage();
  const loads = []; // for each, the seats that it has got and the errors of its connection
  page.on('framenavigated', () => loads.push({ seats: {}, errors: [] }));
  page.on('pageerror', (err) => loads.at(-1).errors.push(err.message));
  page.on('console', (line) => line.text().startsWith('limpet:') && loads.at(-1).errors.push(line.text())); // such as a mismatch
  page.on('websocket', (socket) => socket.on('framereceived', ({ payload }) => {
    const f = decode(payload);
    if (f?.type === Type.Joined && f.kind !== 'ranks') loads.at(-1).seats[f.kind] = `${f.name} ${f.member}`;
    if (f?.type === Type.Error && f.code >= 4000) loads.at(-1).errors.push(f.code);
  }));
  const seated = async (load, version) => {
    await until(`load ${load} has its seats`, () => Object.keys(loads[load]?.seats ?? {}).length === (template === 'world' ? 2 : 1));
    const { gateways } = JSON.parse(await operate('v1', 'ps', '--json'));
    assert.equal(gateways[0].clients.versions[version], 1);
  };
  await page.goto(url);
  await seated(0, 'v1');
  await operate('v2', 'rollout', '--canary', '0');
  await seated(1, 'v2');
  await operate('v2', 'rollout', '--undo');
  await seated(2, 'v1');
  const { seats } = loads[0];
  assert.deepEqual(loads, [{ seats, errors: [4507] }, { seats, errors: [] }, { seats, errors: [] }]);
  if (template === 'world') {
    await operate('v2', 'rollout', '--canary', '0', '--watch-for', '1ms');
    const player = await (await browser.newContext()).newPage();
    await Promise.all([page.close(), player.goto(url)]);
    const [, token] = /^destroy (\S+)/m.exec(readFileSync(join(work, 'data/secrets/ops-tokens'), 'utf8'));
    await runsTheGame(await browser.newPage(), player, { at: `http://${ops}/console/`, token, operate: (...args) => operate('v1', ...args) });
    await moderates(browser, { url, at: `http://${ops}/console/`, tokenFile: join(work, 'data/secrets/ops-tokens') });
  }
  console.log(`--- PASS: deploy ${template}`);
} finally {
  await browser?.close();
  server?.kill();
  await stopped;
  rmSync(work, { recursive: true });
}
