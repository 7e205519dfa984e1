// Holds JavaScript that is newer than this check to the usual linter, and its sources
// to the type checker as well.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { join, relative } from 'node:path';
import { test } from 'node:test';
import js from '@eslint/js';
import { ESLint } from 'eslint';
import globals from 'globals';
import { typecheck } from '../typecheck.mjs';

const root = fileURLToPath(new URL('../../../', import.meta.url));

/** Files that are older than the check, by folder. */
const OLDER = {
  'bench/colyseus': ['server'],
  'test/e2e/clients': ['client'],
  'web/client': ['backoff', 'client', 'codec', 'codes', 'connection', 'emitter', 'inputs', 'limpet', 'persist', 'room', 'watch'],
  'web/demo': ['controls', 'dev', 'hud', 'lobby', 'main', 'panel', 'sprites', 'step', 'view'],
  'web/test': ['browser'],
  'web/test/unit': ['backoff.test', 'codec.test', 'demo.test', 'gateway', 'inputs.test', 'lobby.test', 'session.test', 'types.test'],
};
const older = new Set(Object.entries(OLDER).flatMap(([folder, names]) => names.map((name) => `${folder}/${name}`)));

const files = execFileSync('git', ['ls-files', '--cached', '--others', '--exclude-standard', '*.js', '*.mjs'], { cwd: root, encoding: 'utf8' })
  .split('\n').filter((f) => f && !older.has(f.replace(/\.m?js$/, '')));
const isTest = (file) => /^(bench|test|web\/test)\//.test(file) || file.includes('.test.');

test('new JavaScript passes the linter', async () => {
  const eslint = new ESLint({
    cwd: root,
    overrideConfigFile: true,
    overrideConfig: [js.configs.recommended, { languageOptions: { globals: { ...globals.browser, ...globals.node } } }],
  });
  const results = await eslint.lintFiles(files);
  assert.equal(results.length, files.length);
  const found = results.flatMap((r) => r.messages.map((m) => `${r.filePath}:${m.line}: ${m.message} (${m.ruleId})`));
  assert.deepEqual(found, []);
});

test('new JavaScript sources have types that fit', () => {
  const sources = files.filter((f) => !isTest(f)).map((f) => join(root, f));
  const found = typecheck(sources, {
    allowJs: true, checkJs: true, skipLibCheck: true,
    rootDirs: [join(root, 'web/demo'), join(root, 'web/playground'), join(root, 'web/console'), join(root, 'games/words/web'), join(root, 'web')], // these pages find ./client and ./common
    paths: { react: [join(root, 'web/test/node_modules/@types/react/index.d.ts')] }, // the client's folder has none
  });
  assert.deepEqual(found.filter((error) => !older.has(relative(root, error.replace(/\.m?js:.*/s, '')))), []);
});
