// The client inside the state containers of the real libraries.
import assert from 'node:assert/strict';
import { registerHooks } from 'node:module';
import { test } from 'node:test';
import * as mobx from 'mobx';
import { compileModule } from 'svelte/compiler';
import * as vue from 'vue';
import { harness, say } from './gateway.mjs';
import { keyed, map, number, Shown, struct, text } from './states.mjs';

// In Node, Svelte and Solid load their builds for servers, which are not reactive.
// Solid 1, whose stores write into what they are given, is installed under another name.
registerHooks({
  resolve(name, from, next) {
    if (name === 'solid-js' && from.parentURL.includes('/solid-js-1/')) name = 'solid-js-1';
    return next(name, /^(svelte|solid-js)/.test(name) ? { ...from, parentURL: import.meta.url, conditions: ['browser', 'import'] } : from);
  },
});
const source = (code) => `data:text/javascript,${encodeURIComponent(code)}`;
const solid = await import('solid-js'), solid1 = await import('solid-js-1/store'), { flushSync } = await import('svelte');
const svelte = await import(source(compileModule(`
  export function deep(value) { const box = $state({ value }); return box; }
  export function raw(initial) { let value = $state.raw(initial); return [() => value, (next) => { value = next; }]; }
  export const effect = (fn) => $effect.root(() => { $effect(fn); });
`, { generate: 'client' }).js.code.replace(/import ['"]svelte\/internal\/disclose-version['"];/, '')));

const proxy = (value) => new Proxy(value, {});

/** Each stores a value, and returns what a page gets back. */
const CONTAINERS = {
  'Vue ref': (value) => vue.ref(value).value,
  'Vue reactive': (value) => vue.reactive({ value }).value,
  'Vue readonly': (value) => vue.readonly(vue.reactive({ value })).value,
  'Svelte $state': (value) => svelte.deep(value).value,
  'Solid createStore': (value) => solid.createStore({ value })[0].value,
  'Solid 1 createStore': (value) => solid1.createStore({ value })[0].value,
  'Solid 1 createMutable': (value) => solid1.createMutable({ value }).value,
  'MobX observable': (value) => mobx.observable({ value }).value,
  'MobX makeAutoObservable': (value) => mobx.makeAutoObservable({ value }).value,
  'a plain proxy': (value) => (value instanceof Map ? value : proxy(value)),
};

const FORM = struct({
  players: map(number(), struct({ x: number(1, 1), step: number(1, 2) })),
  lines: keyed(struct({ n: number(1, 4), text: text() })),
});
const state = (x, ...lines) => ({ players: new Map([[42, { x: 0, step: 0 }], [7, { x, step: 0 }]]), lines: lines.map((n) => ({ n, text: `line ${n}` })) });

async function play(keep = (value) => value) {
  const h = await harness(), client = keep(h.client), host = new Shown(FORM), joining = client.join('arena', 'lobby');
  h.socket.up();
  h.socket.deliver(say.joined({ ref: h.socket.last('join').ref, shares: true }), say.state(6, h.clock.time, host.whole(state(0, 1, 2))));
  const room = keep(await joining);
  await h.clock.pass(0);
  const show = async (next) => {
    await h.clock.pass(50);
    h.socket.deliver(say.state(0, h.clock.time, host.changes(next)));
  };
  return { h, client, room, show };
}

for (const [name, keep] of Object.entries(CONTAINERS)) {
  test(`every member of a client and a room works in ${name}`, async () => {
    const { h, client, room, show } = await play(keep), heard = [], never = () => assert.fail('it was removed');
    for (const [emitter, event] of [[client, 'notice'], [room, 'message']]) {
      emitter.on(event, (e) => heard.push(e.text));
      emitter.once(event, (e) => heard.push(keep(e).text));
      emitter.on(event, never);
      emitter.off(event, never);
    }
    assert.equal(room.send(keep({ to: [1] })), 1);
    assert.equal(h.socket.last('input').payload, '{"to":[1]}');
    const asked = room.request('?'), listed = client.rooms('arena', keep({ filter: { seats: 2 } }));
    h.socket.deliver(say.notice('a'), say.message(1, 'b'), say.answer(2, 0, 'yes'), say.ack(2, 1, 1), say.page(h.socket.last('browse').ref, []));
    assert.deepEqual([heard, (await asked).text, (await listed).rooms], [['a', 'a', 'b', 'b'], 'yes', []]);
    assert.deepEqual([room.id, room.seq, room.applied, room.durable, room.nextInput, room.kept], ['arena/lobby', 1, 2, 1, 3, 1]);
    assert.deepEqual([client.rtt, client.stats.rooms, client.state], [null, 1, 'open']);
    const xs = [];
    room.follow(({ players }) => xs.push(players.get(7).x));
    await show(state(5, 1, 2));
    assert.deepEqual([xs, room.snapshot(), room.now()], [[0, 5], state(5, 1, 2), h.clock.time]);
    client.watch('arena', {}, () => {})();
    room.save();
    client.wake();
    const leaving = room.leave();
    h.socket.deliver(say.left(300));
    await leaving;
    assert.equal(room.state, 'left');
    client.drop();
    client.close();
    assert.equal(client.state, 'closed');
  });

  test(`rows that went through ${name} are smoothed and predicted`, async () => {
    const { h, room, show } = await play(keep), { players } = room.shared;
    const me = keep(players.get(42)), other = keep(players.get(7));
    room.predict(() => me, (p, dx) => { p.x += dx; });
    room.smooth(other);
    room.send(3);
    await show(state(10, 1, 2));
    await h.clock.pass(75);
    assert.deepEqual([room.smooth(me).x, room.smooth(players.get(42)).x], [3, 3]);
    const { x } = room.smooth(other);
    assert.ok(x > 0 && x < 10, `${x} is between two states`);
    assert.equal(room.smooth(other), room.smooth(players.get(7)));
  });

  test(`each gives the room's own rows in ${name}`, async () => {
    const { room, show } = await play(keep), log = [];
    const lines = name.startsWith('MobX') ? room.shared.lines : keep(room.shared.lines); // MobX stores a copy of a list
    room.each(lines, (line, n) => { log.push(n); assert.ok(room.shared.lines.includes(line)); return () => log.push(-n); });
    await show(state(0, 2, 3));
    assert.deepEqual(log, [1, 2, -1, 3]);
  });
}

function flush() {
  flushSync();
  solid.flush();
}

/** As the README has it: each makes a reactive value, `[get, set]`, and runs an effect. */
const RECIPES = {
  Vue: [(v) => { const r = vue.shallowRef(v); return [() => r.value, (next) => { r.value = next; }]; }, vue.watchSyncEffect],
  Svelte: [svelte.raw, svelte.effect],
  Solid: [solid.createSignal, (fn) => solid.createRoot(() => solid.createEffect(fn, () => {}))],
  MobX: [(v) => { const box = mobx.observable.box(v, { deep: false }); return [() => box.get(), mobx.action((next) => box.set(next))]; }, mobx.autorun],
};

for (const [name, [make, effect]] of Object.entries(RECIPES)) {
  test(`${name} renders a snapshot again when the state changes, and only then`, async () => {
    const { room, show } = await play(), [get, set] = make(room.snapshot()), rendered = [];
    room.follow(() => set(room.snapshot()));
    effect(() => { rendered.push(get().lines.map(({ n }) => n).join()); });
    for (const next of [state(0, 2, 3), state(0, 2, 3), state(0, 4, 2)]) {
      flush();
      await show(next);
    }
    flush();
    assert.deepEqual(rendered, ['1,2', '2,3', '4,2']);
  });
}

test('methods work as callbacks', async () => {
  const { client: { close }, room: { send, smooth, shared }, h } = await play();
  assert.equal(send('a'), 1);
  assert.deepEqual([...shared.players.values()].map(smooth).map(({ x }) => x), [0, 0]);
  close();
  assert.equal(h.client.state, 'closed');
});

test('Solid’s reconcile keeps a store right, whether or not the page has read its rows', async () => {
  for (const reads of [true, false]) {
    for (const key of [undefined, 'n', null]) {
      const { room, show } = await play(), [store, set] = solid.createStore(room.snapshot());
      room.follow(() => set(solid.reconcile(room.snapshot(), key)));
      for (const ns of [[2, 1], [1], [2, 1, 3], [3, 2, 1], [4, 3, 1], [1, 4, 3], [4, 3, 5], [5, 3, 4]]) {
        const want = state(ns[0], ...ns);
        await show(want);
        solid.flush();
        const { lines, players } = reads ? store : solid.snapshot(store);
        assert.deepEqual([JSON.stringify(lines), players.get(7).x], [JSON.stringify(want.lines), ns[0]], `key ${key}`);
        assert.deepEqual(room.snapshot(), want);
      }
    }
  }
});

test('Solid 1’s reconcile, which writes into what it was given, keeps a store right', async () => {
  for (const options of [undefined, { key: 'n' }, { key: null, merge: true }]) {
    const { room, show } = await play(), [store, set] = solid1.createStore({});
    room.follow(() => set(solid1.reconcile(room.snapshot(), options)));
    for (const ns of [[1, 2], [3, 1, 2], [4, 3, 1], [1, 4, 3], [4, 3, 5], [5, 3, 4], [6, 5, 3]]) {
      await show(state(0, ...ns));
      assert.equal(JSON.stringify(store.lines), JSON.stringify(state(0, ...ns).lines), JSON.stringify(options));
    }
  }
});

test('a store of Solid 1 is right in rows that the page has not read yet', async () => {
  const starts = [(room) => solid1.createStore(room.snapshot()), () => solid1.createStore({})];
  for (const start of starts) {
    for (const options of [undefined, { key: 'n' }, { key: null, merge: true }]) {
      const { room, show } = await play(), [store, set] = start(room);
      room.follow(() => set(solid1.reconcile(room.snapshot(), options)));
      if (start === starts[1] && options?.merge) assert.equal(store.lines.length, 2);
      for (const ns of [[2, 1], [1], [2, 1, 3], [3, 2, 1], [4, 3, 1], [1, 4, 3], [4, 3, 5], [5, 3, 4]]) {
        await show(state(0, ...ns));
        assert.equal(JSON.stringify(solid1.unwrap(store).lines), JSON.stringify(state(0, ...ns).lines), JSON.stringify(options));
      }
    }
  }
});
