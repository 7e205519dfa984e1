// Checks the client, its helpers and generated types against states that Go wrote. A test in
// cmd/limpet/internal/typescript drives it:
//   node agreement.mjs FOLDER    with cases.mjs, kinds.d.ts and states.ts
import assert from 'node:assert/strict';
import { registerHooks } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { inspect } from 'node:util';
import { act, createElement } from 'react';
import { createRoot } from 'react-dom/client';
import { sourceOf } from '../client/shared-state.js';
import { typecheck } from './typecheck.mjs';
import { harness, say } from './unit/gateway.mjs';

// The client's folder has no React, and components that draw nothing need little of a page.
registerHooks({ resolve: (name, from, next) => next(name, name === 'react' ? { ...from, parentURL: import.meta.url } : from) });
const { useShared } = await import('../client/react.js');
Object.assign(globalThis, { IS_REACT_ACT_ENVIRONMENT: true, window: globalThis, HTMLIFrameElement: class {} });
const listens = { addEventListener() {} };
const nowhere = { nodeType: 1, nodeName: 'DIV', tagName: 'DIV', ownerDocument: { nodeType: 9, ...listens }, ...listens };

const folder = process.argv[2];
const { default: cases } = await import(pathToFileURL(join(folder, 'cases.mjs')));

const isRows = (x) => x instanceof Map || Array.isArray(x);
const isStruct = (x) => x?.constructor === Object;
const isSame = (a, b) => Object.is(sourceOf(a), sourceOf(b)); // a list that changes is another array
const isKeyed = (x) => Array.isArray(x) && x.some((row) => isStruct(row) && 'key' in row);

/** Returns the objects in a state by their paths. Rows with keys have these in their paths, and duplicates are left out. */
function objects(x, path = '', all = new Map()) {
  if (!isRows(x) && !isStruct(x)) return all;
  all.set(path, x);
  if (isKeyed(x)) {
    for (const row of x) if (row && x.filter((other) => other?.key === row.key).length === 1) objects(row, `${path}/${row.key}`, all);
  } else if (Array.isArray(x)) x.forEach((row, i) => objects(row, `${path}#${i}`, all));
  else for (const [key, row] of x instanceof Map ? x : Object.entries(x)) objects(row, `${path}/${key}`, all);
  return all;
}

/** Checks that each reports the rows of every list and map, from when it was first seen. */
class Eaches {
  #seen = new Map();
  constructor(room) { this.room = room; }

  check(now, before) {
    for (const [path, { stop }] of this.#seen) {
      if (now.has(path) && !path.includes('#')) continue; // rows without keys may be other objects after a change
      stop();
      this.#seen.delete(path);
    }
    for (const [path, rows] of now) {
      if (!isRows(rows)) continue;
      if (!this.#seen.has(path)) this.#seen.set(path, this.#follow(rows));
      const { there, ended } = this.#seen.get(path);
      const want = [...rows.values()].filter((row) => row !== null);
      assert.equal(there.size, want.length, `each has other rows of ${path}`);
      for (const { row, key } of there) {
        assert.ok(want.some((x) => isSame(x, row)), `each has a stale row of ${path} at ${key}`);
        if (rows instanceof Map) assert.ok(isSame(rows.get(key), row), `each has a wrong key in ${path}`);
      }
      for (const { row, key } of ended.splice(0)) {
        const at = `${path}/${key}`;
        assert.ok(!isStruct(row) || before.get(at) !== row || !now.has(at), `each ended ${at}, which is still there`);
      }
    }
  }

  #follow(rows) {
    const there = new Set(), ended = [];
    const stop = this.room.each(rows, (row, key) => {
      const entry = { row, key };
      there.add(entry);
      return () => { there.delete(entry); ended.push(entry); };
    });
    return { there, ended, stop };
  }
}

/** Like deepEqual, but for the sign of zero, which arithmetic may drop. */
const positive = (x) => (isStruct(x) ? Object.fromEntries(Object.entries(x).map(([name, v]) => [name, positive(v)]))
  : Array.isArray(x) ? x.map(positive) : x === 0 ? 0 : x);

async function play({ steps }) {
  const h = await harness(), root = createRoot({ ...nowhere }), bytes = (step) => Uint8Array.from(Buffer.from(step.bytes, 'hex'));
  const joining = h.client.join('arena', 'lobby');
  h.socket.up({ heartbeat: 600_000 });
  h.socket.deliver(say.joined({ ref: h.socket.last('join').ref, shares: true }), say.state(6, h.clock.time, bytes(steps[0])));
  const room = await joining, eaches = new Eaches(room), snapshots = [];
  let followed, rendered, before = new Map();
  room.on('error', (err) => { throw err; });
  room.follow((shared) => { followed = structuredClone(shared); });
  const Page = () => { rendered = useShared(room); return null; };
  await act(async () => { root.render(createElement(Page)); await h.clock.pass(0); });
  const unit = () => room.shared.around?.get(1);
  room.predict(unit, () => {});

  for (const [i, step] of steps.entries()) {
    current = `step ${i}`;
    if (i > 0 && step.bytes) await act(async () => { h.socket.deliver(say.state(step.moved ? 6 : 0, h.clock.time, bytes(step))); });
    assert.deepEqual(room.shared, step.want);
    assert.deepEqual(followed, step.want);
    assert.deepEqual(rendered, step.want);
    snapshots.push(room.snapshot());

    const now = objects(room.shared);
    for (const [path, x] of now) {
      if (before.has(path) && !path.includes('#') && !Array.isArray(x)) assert.ok(before.get(path) === x, `${path} is another object`);
    }
    eaches.check(now, before);
    before = now;

    for (let frame = 0; frame < 3; frame++) { // the last is after every glide has ended
      h.clock.time += 450;
      for (const [path, x] of now) {
        if (!isStruct(x)) continue;
        const drawn = room.smooth(x);
        if (frame === 2) assert.deepEqual(positive(drawn), positive(x), `smooth of ${path}`);
      }
    }
  }
  current = 'snapshots';
  snapshots.forEach((old, i) => assert.deepEqual(old, steps[i].want));
  await act(async () => root.unmount());
  h.client.close();
}

let current;
for (const c of cases) {
  await play(c).catch((err) => {
    console.error(`${c.type}\n${current}: ${err.stack}\n`, err.generatedMessage ? '' : inspect([err.actual, err.expected], { depth: 9 }));
    process.exit(1);
  });
}

const complaints = typecheck(['kinds.d.ts', 'states.ts'].map((name) => join(folder, name)), { lib: ['lib.es2022.d.ts'] });
assert.ok(complaints.length === 0, complaints.slice(0, 3).join('\n'));
