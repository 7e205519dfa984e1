import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Followers } from '../../client/follow.js';
import { SharedState } from '../../client/shared-state.js';
import { snapshot } from '../../client/snapshot.js';
import { View } from '../../client/view.js';
import { harness, say } from './gateway.mjs';
import { keyed, list, map, number, optional, Shown, struct, text } from './states.mjs';

const player = struct({ id: text(4), x: number() });
const FORM = struct({ players: map(number(), struct({ x: number(), items: map(text(), struct({ n: number() })) })), queue: keyed(player) });

/** A state that changes as a test says. */
function room(state, form = FORM) {
  const host = new Shown(form), shared = new SharedState(), followers = new Followers();
  const show = (bytes) => { shared.take(bytes); followers.tell(); };
  show(host.whole(state));
  return { shared: shared.shown, followers, take: show, show: (s) => show(host.changes(s)), anew: (s) => show(host.whole(s)) };
}

const players = (...xs) => new Map(xs.map((x) => [x, { x, items: new Map() }]));

test('each tells who is there, who comes and who goes', () => {
  const r = room({ players: players(1, 2), queue: [] }), log = [];
  const stop = r.followers.each(r.shared.players, (p, id) => {
    log.push(`+${id}`);
    return () => log.push(`-${id} at ${p.x}`);
  }, true);
  r.show({ players: players(2, 3), queue: [] });
  r.anew({ players: players(3, 2), queue: [] });
  assert.deepEqual(log.splice(0), ['+1', '+2', '-1 at 1', '+3']);
  stop();
  assert.deepEqual(log.splice(0).sort(), ['-2 at 2', '-3 at 3']);
  r.show({ players: players(4), queue: [] });
  assert.deepEqual(log, []);
});

test('listen reports only changes of its value, with the previous one', () => {
  const view = new View([], { env: { now: () => 0 } }), log = [];
  const show = (state) => { Object.assign(view.shared, state); view._notify(); };
  view.shared = {};
  const stop = view.listen((shared) => shared.turn, (...values) => log.push(values));
  for (const state of [{}, { turn: 1 }, { other: 1 }, { turn: NaN }, { turn: NaN }, { turn: null }]) show(state);
  stop();
  show({ turn: 5 });
  assert.deepEqual(log, [[undefined, undefined], [1, undefined], [NaN, 1], [null, NaN]]);
  assert.throws(() => view.listen('turn', () => {}), /listen: want a function that selects a value/);
});

test('a listener may sort its value', () => {
  const r = room({ players: players(1, 2), queue: [] }), log = [];
  r.followers.listen(() => [...r.shared.players.keys()], (ids) => log.push(ids.reverse()), true);
  r.anew({ players: players(1, 2), queue: [] });
  assert.deepEqual(log, [[2, 1]]);
});

test('listen notices a row that changes in place, and ends with it', () => {
  const at = (x, ...others) => ({ players: new Map([[1, { x, items: new Map() }], ...players(...others)]), queue: [] });
  const r = room(at(1)), log = [];
  r.followers.each(r.shared.players, (p, id) => {
    if (id === 1) r.followers.listen(() => p, (is, was) => log.push(`${was?.x}>${is.x}`), true);
  }, true);
  r.show(at(2));
  r.show(at(2, 7));
  r.anew(at(2));
  r.anew(at(3));
  r.show({ players: players(), queue: [] });
  r.show(at(4));
  assert.deepEqual(log, ['undefined>1', '1>2', '2>3', 'undefined>4']);
});

test('listen and each read nothing that has not changed', () => {
  const at = (x, n = 0) => ({ players: new Map([[1, { x: 1, items: new Map([['gem', { n }]]) }], ...players(2)]), queue: [{ id: 'ann', x }] });
  const r = room(at(0)), log = [], reads = [];
  for (const [id, row] of r.shared.players) Object.defineProperty(row, 'spy', { enumerable: true, get: () => reads.push(id) && 0 });
  r.followers.listen(() => r.shared.players, (all) => log.push(all.get(1).items.get('gem').n), true);
  r.followers.each(r.shared.players, () => {}, true);
  r.shared.players[Symbol.iterator] = function () {
    reads.push('map');
    return this.entries();
  };
  reads.length = 0;
  r.show(at(1));
  assert.deepEqual(reads, []);
  r.show(at(1, 5));
  assert.deepEqual(new Set(reads), new Set(['map', 1]));
  assert.deepEqual(log, [0, 5]);
});

test('each follows a keyed list, whatever its order', () => {
  const r = room({ players: players(), queue: [{ id: 'ann', x: 1 }, { id: 'bob', x: 2 }] }), log = [];
  r.followers.each(r.shared.queue, (p, key) => { log.push(`+${key}${p.x}`); return () => log.push(`-${key}`); }, true);
  r.show({ players: players(), queue: [{ id: 'bob', x: 2 }, { id: 'ann', x: 1 }] });
  r.show({ players: players(), queue: [{ id: 'bob', x: 2 }, { id: 'cat', x: 3 }] });
  r.show({ players: players(), queue: [] });
  assert.deepEqual(log, ['+ann1', '+bob2', '-ann', '+cat3', '-bob', '-cat']);
});

test('each follows a list that is empty at first', () => {
  const r = room({ players: players(), queue: [] }), log = [], { queue } = r.shared;
  r.anew({ players: players(), queue: [] });
  assert.equal(r.shared.queue, queue);
  r.followers.each(queue, (p) => { log.push(p.id); }, true);
  r.show({ players: players(), queue: [{ id: 'ann', x: 1 }] });
  assert.deepEqual(log, ['ann']);
});

test('what a row follows ends with it', () => {
  const has = (...items) => new Map([[1, { x: 1, items: new Map(items.map((i) => [i, { n: 1 }])) }]]);
  const r = room({ players: has('cap'), queue: [] }), log = [];
  let told = 0;
  r.followers.each(r.shared.players, (p, id) => {
    r.followers.add(() => { told += 1; }, true);
    r.followers.each(p.items, (_, name) => { log.push(`+${name}`); return () => log.push(`-${name}`); }, true);
    return () => log.push(`-${id}`);
  }, true);
  r.show({ players: has('cap', 'rod'), queue: [] });
  r.show({ players: has('rod'), queue: [] });
  assert.equal(told, 3);
  r.show({ players: players(), queue: [] });
  r.show({ players: players(2), queue: [] });
  assert.deepEqual(log, ['+cap', '+rod', '-cap', '-rod', '-1']);
  assert.equal(told, 4, 'that of the second row');
});

test('each takes a function for what may not be there', () => {
  const r = room({ players: players(1, 2), queue: [] }), log = [];
  let chosen = null;
  r.followers.each(() => chosen && [...chosen.values()].filter((p) => p.x > 1), (p) => { log.push(p.x); return () => log.push(-p.x); }, true);
  chosen = r.shared.players;
  r.show({ players: players(1, 2, 3), queue: [] });
  r.show({ players: players(3), queue: [] });
  assert.deepEqual(log, [2, 3, -2]);
});

test('each notices another row in the place of one', () => {
  const crabs = map(number(), struct({ x: number() }));
  const r = room({ words: ['a', 'b', 'c'], spots: [{ x: 1 }, { x: 2 }, { x: 3 }], levels: new Map([1, 2].map((x) => [x, { crabs: new Map([[7, { x }]]) }])) },
    struct({ words: list(text()), spots: list(struct({ x: number() })), levels: map(number(), struct({ crabs })) }));
  const log = [], spots = new Map();
  let level = 1;
  r.followers.each(() => r.shared.words, (word) => { log.push(word); return () => log.push(`-${word}`); }, true);
  r.followers.each(() => r.shared.levels.get(level).crabs, ({ x }) => { log.push(x); return () => log.push(-x); }, true);
  r.followers.each(r.shared.spots, (spot, i) => { spots.set(i, spot); return () => spots.delete(i); }, true);
  level = 2;
  r.take(Uint8Array.of(0, 3, 1, 1, 0, 0, 1, 1, 0, 0)); // the first word and the first spot go
  assert.deepEqual(log, ['a', 'b', 'c', 1, '-a', '-b', '-c', 'b', 'c', -1, 2]);
  assert.deepEqual([...spots.values()].map(({ x }) => x), [2, 3]);
  const [first] = r.shared.spots;
  r.take(Uint8Array.of(0, 2, 1, 2, 1, 10, 0)); // two go, one comes
  assert.deepEqual([...spots.values()], [{ x: 5 }]);
  assert.equal(r.shared.spots[0], first, 'rows without a key are told apart by their place');
});

test('functions that throw or end each other stop nobody else', () => {
  const uncaught = [], { queueMicrotask } = globalThis;
  globalThis.queueMicrotask = (fn) => uncaught.push(fn);
  try {
    const r = room({ players: players(1), queue: [] }), log = [];
    r.followers.add(() => { throw new Error('mine'); }, true);
    const stops = [0, 1].map((i) => r.followers.add(() => { log.push(i); stops[1 - i]?.(); }, false));
    const stop = r.followers.each(r.shared.players, (_, id) => {
      log.push(`+${id}`);
      if (id === 2) stop();
      return () => { log.push(`-${id}`); throw new Error('mine'); };
    }, true);
    r.show({ players: players(1, 2, 3), queue: [] });
    r.show({ players: players(1), queue: [] });
    assert.deepEqual(log, ['+1', 0, '+2', '-1', '-2', 0]);
    assert.equal(uncaught.length, 5);
    assert.throws(uncaught[0], /mine/);
  } finally {
    globalThis.queueMicrotask = queueMicrotask;
  }
});

const state = (turn, ann, bob) => ({
  turn, pile: ['ace', 'ten'], boss: null, seats: new Map([['ann', { cards: ann, map: 'x' }], ['bob', { cards: bob, map: 'y' }]]),
});

test('a snapshot is new where something has changed, and the same where nothing has', async () => {
  const h = await harness(), joining = h.client.join('cards', 'one');
  const host = new Shown(struct({ turn: number(), pile: list(text()), boss: optional(struct({ x: number() })),
    seats: map(text(), struct({ cards: number(), map: text() })) }));
  h.socket.up();
  h.socket.deliver(say.joined({ ref: h.socket.last('join').ref, shares: true }), say.state(6, 1, host.whole(state(1, 5, 5))));
  const { snapshot: take, follow, shared } = await joining;
  const first = take();
  assert.deepEqual(first, state(1, 5, 5));
  assert.notEqual(first, shared);
  let told = 0;
  const stop = follow(() => { told += 1; });
  h.socket.deliver(say.state(0, 2, host.changes(state(1, 4, 5))));
  const second = take();
  assert.deepEqual([first.seats.get('ann').cards, second.seats.get('ann').cards], [5, 4]);
  assert.notEqual(second.seats, first.seats);
  assert.equal(second.seats.get('bob'), first.seats.get('bob'));
  assert.equal(second.pile, first.pile);
  assert.equal(take(), second);
  h.socket.deliver(say.attached({ how: 'resumed', epoch: 2000, shares: true }), say.state(6, 3, host.whole(state(1, 4, 5))));
  assert.equal(take(), second, 'the same once more is nothing new');
  assert.equal(told, 3);
  stop();
  h.socket.deliver(say.state(0, 4, host.changes(state(2, 4, 5))));
  assert.equal(told, 3);
});

test('what goes, comes or changes its form is noticed', () => {
  const same = (a, b) => { const old = snapshot(a); return snapshot(b, old) === old; };
  assert.ok(same({ a: NaN, b: [1, { c: null }], d: Uint8Array.of(1) }, { a: NaN, b: [1, { c: null }], d: Uint8Array.of(1) }));
  const changes = [[{ a: 1 }, {}], [{}, { a: 1 }], [[1, 2], [1]], [[1], [1, 2]], [new Map([[1, 2]]), new Map()], [new Map([[1, 2]]), new Map([[2, 2]])],
    [{ a: null }, { a: {} }], [{ a: {} }, { a: null }], [{ a: 1 }, { b: 1 }], [Uint8Array.of(1), Uint8Array.of(2)]];
  for (const [a, b] of changes) {
    assert.ok(!same(a, b), JSON.stringify([a, b]));
    assert.deepEqual(snapshot(b, snapshot(a)), b);
  }
});

test('what can not be followed is refused at once', () => {
  const { followers, shared } = room({ players: players(), queue: [] }), none = () => {};
  assert.throws(() => followers.each(shared.typo, none, true), /each: want a map or list that the room shares, or a function that returns it, not undefined/);
  assert.throws(() => followers.each(shared.players, undefined, true), /each: want a function, not undefined/);
  followers.each(() => shared.typo, none, true)();
});
