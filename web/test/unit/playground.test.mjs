import assert from 'node:assert/strict';
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { pathToFileURL } from 'node:url';

// The playground's modules import each other as the server lays them out.
const site = mkdtempSync(join(tmpdir(), 'limpet-playground-'));
after(() => rmSync(site, { recursive: true }));
for (const [from, to] of [['playground', ''], ['client', 'client'], ['common', 'common']]) cpSync(new URL(`../../${from}`, import.meta.url), join(site, to), { recursive: true });
writeFileSync(join(site, 'package.json'), '{"type": "module"}');
globalThis.addEventListener = () => {};
const { partFor } = await import(pathToFileURL(join(site, 'fields.js')).href);

globalThis.document = { createElement: () => ({ append() {}, setCustomValidity() {}, get valueAsNumber() { return parseFloat(this.value); } }) };

for (const [type, typed, sent] of [
  [{ form: 'number' }, '76561198000000001', '"76561198000000001"'],
  [{ form: 'number' }, '-12', '-12'],
  [{ form: 'number' }, '.5', '0.5'],
  [{ form: 'list' }, '[76561198000000001, 1.5]', '["76561198000000001",1.5]'],
]) {
  test(`the playground sends ${typed} as ${sent}`, () => {
    const part = partFor(type);
    part.element.value = typed;
    assert.equal(JSON.stringify(part.read()), sent);
  });
}
