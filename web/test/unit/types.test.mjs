import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { test } from 'node:test';
import * as limpet from '../../client/limpet.js';
import { typecheck } from '../typecheck.mjs';

const types = fileURLToPath(new URL('../../client/limpet.d.ts', import.meta.url));
const sample = (file) => fileURLToPath(new URL(file, import.meta.url));

const STARTER = '../../../cmd/limpet/internal/starter', PAGES = ['realtime/web/main.ts', 'turns/web/main.ts', 'phaser/web/main.ts', 'react/web/main.tsx', 'world/web/main.ts'];

// What the compiler says of programs that use the client.
function compile(...samples) {
  return typecheck([...samples.map(sample), types], {
    rootDirs: ['../..', `${STARTER}/project/web`, `${STARTER}/hud/web`, ...PAGES.map((page) => `${STARTER}/${page}/..`)].map(sample), // those find the client in ./client
    paths: { react: [sample('../node_modules/@types/react/index.d.ts')], 'react/jsx-runtime': [sample('../node_modules/@types/react/jsx-runtime.d.ts')] }, // the client's folder has none
  });
}

test('the types compile, and fit a program that uses all of the client, and one written for the first release', () => {
  assert.deepEqual(compile('./sample.ts', './released.ts'), []);
});

test('the types fit the pages of new games', () => {
  const errors = compile('./packages.d.ts', ...PAGES.map((page) => `${STARTER}/${page}`));
  // The state's types are generated when a game is created. test/newgame checks the pages with them.
  assert.deepEqual(errors.filter((e) => !e.endsWith("implicitly has an 'any' type.")), []);
});

test('where kinds have types, also by a file that limpet types wrote, a wrong field is an error', () => {
  assert.deepEqual(compile('./kinds.ts', './generated.ts', './hooks.tsx'), []);
});

test('what the types name is there, and the other way round', () => {
  const declared = [...readFileSync(types, 'utf8').matchAll(/^export (?:class|const|function) (\w+)/gm)].map((m) => m[1]);
  const opaque = ['Client', 'Room']; // declared as interfaces: connect and join make them
  assert.deepEqual(Object.keys(limpet).filter((k) => !opaque.includes(k)).sort(), declared.sort());
});

test('every event that a room emits is typed', () => {
  const source = readFileSync(new URL('../../client/room.js', import.meta.url), 'utf8');
  const emitted = new Set([...source.matchAll(/emit\('(\w+)'/g)].map((m) => m[1]));
  const dts = readFileSync(types, 'utf8');
  const block = dts.slice(dts.indexOf('interface RoomEvents'), dts.indexOf('export interface Room<'));
  for (const e of emitted) assert.match(block, new RegExp(`^  ${e}: `, 'm'));
});
