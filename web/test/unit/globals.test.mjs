import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { ESLint } from 'eslint';
import { platformEnv } from '../../client/globals.js';
import { decodeUTF8, encodeUTF8 } from '../../client/utf8.js';
import { harness, storage } from './gateway.mjs';

const path = (name) => fileURLToPath(new URL(name, import.meta.url));

for (const how of ['missing', 'forbidden']) {
  test(`the client plays where the browser's globals are ${how}`, () => {
    assert.equal(execFileSync(process.execPath, [path('./bare.mjs'), how], { encoding: 'utf8' }), 'played');
  });
}

test('bots in Node share no guest and no membership, and print no warning', () => {
  const { stdout, stderr } = spawnSync(process.execPath, [path('./bots.mjs')], { encoding: 'utf8' });
  assert.deepEqual([stdout, stderr], ['played', '']);
});

test('only globals.js reaches for what the platform may lack', async () => {
  const eslint = new ESLint({
    cwd: path('../../client'),
    overrideConfigFile: true,
    overrideConfig: [
      { languageOptions: { globals: { setTimeout: false, clearTimeout: false } }, rules: { 'no-undef': 'error' } },
      { files: ['overlay.js'], rules: { 'no-undef': 'off' } }, // only pages import it
      { ignores: ['globals.js'], rules: { 'no-restricted-globals': ['error', 'globalThis'] } },
    ],
  });
  const results = await eslint.lintFiles('*.js');
  assert.deepEqual(results.flatMap((r) => r.messages.map((m) => `${r.filePath}:${m.line}: ${m.message}`)), []);
});

test('a page that has a storage and events uses them until its client is closed', async (t) => {
  const page = new EventTarget(), document = Object.assign(new EventTarget(), { visibilityState: 'visible' }), sessionStorage = storage();
  const given = { document, sessionStorage, localStorage: storage(), addEventListener: page.addEventListener.bind(page), removeEventListener: page.removeEventListener.bind(page) };
  Object.assign(globalThis, given);
  t.after(() => { for (const name in given) delete globalThis[name]; });
  const h = await harness();
  await h.join({}, { persist: true });
  sessionStorage.removeItem('limpet:arena/lobby');
  page.dispatchEvent(new Event('pagehide'));
  assert.equal(sessionStorage.size(), 1);
  const wake = t.mock.method(h.client, 'wake');
  const events = () => { page.dispatchEvent(new Event('online')); document.dispatchEvent(new Event('visibilitychange')); };
  events();
  h.client.close();
  events();
  assert.equal(wake.mock.callCount(), 2);
});

test('without performance, the clock does not go back with the system’s', (t) => {
  t.mock.getter(globalThis, 'performance', () => undefined);
  let date = 1e12;
  t.mock.method(Date, 'now', () => date);
  const { now } = platformEnv();
  assert.deepEqual([10, -60_000, 5].map((ms) => { date += ms; return now(); }), [10, 10, 15]);
});

test('the client’s own UTF-8 is that of the standard', () => {
  for (const text of ['', 'a\0\x7f\x80\u07ff\u0800\uffff\u{10000}\u{10ffff}', '\ufeffa', 'a\ud800b\udc00']) {
    assert.deepEqual(encodeUTF8(text), new TextEncoder().encode(text));
  }
  const decoder = new TextDecoder('utf-8', { ignoreBOM: true });
  const edges = [0x41, 0x80, 0x8f, 0x90, 0x9f, 0xa0, 0xbf, 0xc1, 0xc2, 0xdf, 0xe0, 0xed, 0xef, 0xf0, 0xf4, 0xf5];
  for (let n = 0; n < 16 ** 4; n++) {
    const bytes = Uint8Array.from([0, 4, 8, 12], (shift) => edges[n >> shift & 15]);
    if (decodeUTF8(bytes) !== decoder.decode(bytes)) assert.fail(`${bytes} is decoded differently`);
  }
});
