// The React hooks, with React itself and without a page: components draw nothing, and tell what they got.
import assert from 'node:assert/strict';
import { registerHooks } from 'node:module';
import { mock, test } from 'node:test';
import { act, createElement as h, memo, StrictMode } from 'react';
import { createRoot } from 'react-dom/client';
import { renderToString } from 'react-dom/server';
import { frame, harness, say, settle } from './gateway.mjs';
import { keyed, map, number, Shown, struct, text } from './states.mjs';

// The client's folder has no React.
registerHooks({ resolve: (name, from, next) => next(name, name === 'react' ? { ...from, parentURL: import.meta.url } : from) });
const { LimpetProvider, useRoom, useRoomEvent, useRooms, useShared } = await import('../../client/react.js');

// As much of a page as React asks for when components draw nothing.
Object.assign(globalThis, { IS_REACT_ACT_ENVIRONMENT: true, window: globalThis, HTMLIFrameElement: class {} });
const listens = { addEventListener() {} };
const nowhere = { nodeType: 1, nodeName: 'DIV', tagName: 'DIV', ownerDocument: { nodeType: 9, ...listens }, ...listens };

mock.timers.enable({ apis: ['setTimeout'] });

/** Renders elements in StrictMode over a client whose gateway a test plays. */
async function page() {
  const g = await harness(), root = createRoot({ ...nowhere });
  return {
    ...g, get socket() { return g.sockets.at(-1); },
    show: (...elements) => act(async () => { 
      root.render(h(StrictMode, null, h(LimpetProvider, { connect: () => g.client }, ...elements)));
      await settle();
     }),
    /** Lets the gateway say something. */
    say: (...frames) => act(async () => { g.socket.deliver(...frames); await g.clock.pass(1); }),
    does: (fn) => act(async () => { await fn(); await g.clock.pass(1); }),
  };
}

const FORM = struct({ turn: number(), players: map(number(), struct({ name: text(), x: number() })) });
const players = (x) => new Map([[1, { name: 'ann', x }], [2, { name: 'bob', x: 7 }]]);

/** A component that notes what it sees of a room. */
function Game({ seen, name = 'lobby', children, ...options }) {
  const is = useRoom('arena', name, options);
  seen.push(is);
  return is.room && children ? children(is.room) : null;
}
const states = (seen) => seen.map((s) => s.state).filter((s, i, all) => s !== all[i - 1]);

test('components share one membership, which lasts from the first to the last of them', async () => {
  const p = await page(), a = [], b = [];
  await p.show(h(Game, { key: 'a', seen: a }), h(Game, { key: 'b', seen: b, data: { name: 'Ann' } }));
  await p.does(() => p.socket.up());
  assert.deepEqual(p.socket.all('join').map((j) => j.data), ['{"name":"Ann"}'], 'StrictMode, or another component, joins again');
  await p.say(say.joined({ ref: p.socket.last('join').ref }));
  assert.deepEqual([states(a), states(b)], [['joining', 'joined'], ['joining', 'joined']]);
  assert.equal(a.at(-1).room, b.at(-1).room);
  await p.show(h(Game, { key: 'b', seen: b }));
  await p.show(h(Game, { key: 'c', seen: b })); // takes over
  assert.deepEqual(p.socket.all('leave'), []);
  await p.show();
  assert.equal(p.socket.all('leave').length, 1);
  await p.say(say.left(300));
  await p.show(h(Game, { key: 'a', seen: a }));
  assert.equal(p.socket.all('join').length, 2);
  await p.say(say.joined({ ref: p.socket.last('join').ref }));
  await p.show();
  assert.equal(p.socket.closed, false);
  mock.timers.tick(10_000);
  assert.equal(p.socket.closed, true, 'nobody needs the connection');
});

test('a component that goes before the room has answered leaves it', async () => {
  const p = await page();
  await p.show(h(Game, { seen: [] }));
  await p.does(() => p.socket.up());
  await p.show();
  await p.say(say.joined({ ref: p.socket.last('join').ref }));
  assert.equal(p.socket.all('leave').length, 1);
});

test('components see a lost connection, its return and the end, and can join again', async () => {
  const p = await page(), seen = [];
  await p.show(h(Game, { seen }));
  await p.does(() => p.socket.up());
  await p.say(say.error({ ref: p.socket.last('join').ref, code: 200, text: 'come later' }));
  assert.equal(seen.at(-1).error.reason, 'room_full');
  await p.show(h(Game, { seen, data: 'again' }));
  await p.does(() => seen.at(-1).rejoin());
  assert.equal(p.socket.last('join').data, 'again');
  await p.say(say.joined({ ref: p.socket.last('join').ref }));
  await p.does(() => p.comeBack());
  await p.say(say.joined({ ref: p.socket.last('resume').ref, how: 'resumed' }));
  await p.say(say.left(301, 'bad manners'));
  assert.deepEqual(states(seen), ['joining', 'refused', 'joining', 'joined', 'dropped', 'joined', 'left']);
  const { room, error } = seen.at(-1);
  assert.deepEqual([room.state, error.reason, error.text], ['left', 'kicked', 'bad manners']);
});

test('a component learns why a gateway turns it away, and the status of its room', async () => {
  const p = await page(), seen = [];
  await p.show(h(Game, { seen }));
  await p.does(() => { p.socket.open(); p.socket.die(4003, 'too many connections'); });
  assert.equal(seen.at(-1).refusal, 'too many connections');
  await p.does(async () => { await p.clock.pass(250); p.socket.up(); });
  await p.say(say.joined({ ref: p.socket.last('join').ref }));
  assert.deepEqual([seen.at(-1).refusal, seen.at(-1).status], [undefined, 'live']);
  await p.say(frame(0x9a, ['u32', 5], ['u8', 1]));
  assert.equal(seen.at(-1).status, 'paused');
});

test('a component renders again when what it picks has changed', async () => {
  const p = await page(), host = new Shown(FORM), turns = [], names = [], all = [], events = [];
  function Part({ room }) {
    turns.push(useShared(room, (s) => s.turn));
    useRoomEvent(room, 'message', (m) => events.push(m.text));
    return null;
  }
  function Names({ room }) {
    names.push(useShared(room, (s) => ({ all: [...s.players.values()].map((x) => x.name) })));
    return null;
  }
  function All({ room }) { all.push(useShared(room)); return null; }
  await p.show(h(Game, { seen: [], children: (room) => [h(Part, { key: 1, room }), h(Names, { key: 2, room }), h(All, { key: 3, room })] }));
  await p.does(() => p.socket.up());
  await p.say(say.joined({ ref: p.socket.last('join').ref, shares: true }), say.state(6, 1, host.whole({ turn: 1, players: players(1) })), say.message(1, 'hi'));
  const before = [turns.length, names.length, all.length];
  await p.say(say.state(0, 2, host.changes({ turn: 1, players: players(2) })));
  assert.deepEqual([turns.length, names.length], before.slice(0, 2));
  assert.ok(all.length > before[2]);
  assert.equal(all.at(-1).players.get(1).x, 2);
  assert.equal(all.at(-1).players.get(2), all[0].players.get(2), 'what has not changed is another object');
  await p.say(say.state(0, 3, host.changes({ turn: 2, players: players(2) })));
  assert.deepEqual([turns.at(-1), names.at(-1)], [2, { all: ['ann', 'bob'] }]);
  assert.equal(names.length, before[1]);
  assert.deepEqual(events, ['hi']);
});

test('components go on in the room that members are led on to', async () => {
  const p = await page(), seen = [], match = new Shown(struct({ score: number() })), names = [], scores = [];
  const Lobby = ({ room }) => { names.push(useShared(room, (s) => s.players.get(1).name)); return null; };
  const Match = ({ room }) => { scores.push(useShared(room, (s) => s.score)); return null; };
  await p.show(h(Game, { seen, children: (room) => h(room.kind === 'match' ? Match : Lobby, { room }) }));
  await p.does(() => p.socket.up());
  await p.say(say.joined({ ref: p.socket.last('join').ref, shares: true }), say.state(6, 1, new Shown(FORM).whole({ turn: 1, players: players(1) })));
  await p.say(say.led({ handle: 5, kind: 'match' }));
  await p.say(say.joined({ ref: p.socket.last('resume').ref, handle: 6, kind: 'match', name: 'x7', shares: true }), say.state(6, 1, match.whole({ score: 3 }), 6));
  assert.deepEqual([names.at(-1), scores.at(-1)], ['ann', 3]);
});

test('a component lists rooms', async () => {
  const p = await page(), seen = [];
  function Lobby({ kind }) { seen.push(useRooms(kind, { filter: { seats: 2 } })); return null; }
  await p.show(h(Lobby, { kind: 'arena' }));
  await p.does(() => p.socket.up());
  assert.equal(seen.at(-1).rooms, null);
  await p.say(say.page(p.socket.last('browse').ref, [{ room: 'a', members: 1, max: 4 }]));
  assert.deepEqual(seen.at(-1).rooms.map((r) => r.room), ['a']);
  await p.show(h(Lobby, { kind: 'none' }));
  assert.equal(seen.at(-1).rooms, null);
  await p.say(say.error({ ref: p.socket.last('browse').ref, code: 102 }));
  assert.equal(seen.at(-1).error.reason, 'unknown_kind');
  await p.show();
  assert.equal(p.socket.all('quit').length, 1);
});

test('after an invalid token, a component that joins again brings the list of rooms back', async () => {
  const one = await harness(), two = await harness(), clients = [one.client, two.client], root = createRoot({ ...nowhere }), lists = [], seen = [];
  function Lobby() { lists.push(useRooms('arena')); return null; }
  await act(async () => {
    root.render(h(StrictMode, null, h(LimpetProvider, { connect: () => clients.shift() }, h(Lobby), h(Game, { seen }))));
    await settle();
  });
  await act(async () => { one.socket.open(); one.socket.die(4502, 'expired'); await one.clock.pass(1); });
  assert.deepEqual([lists.at(-1).error.reason, seen.at(-1).state], ['not_authorized', 'refused']);
  await act(async () => { seen.at(-1).rejoin(); await settle(); two.socket.up(); await two.clock.pass(1); });
  await act(async () => { two.socket.deliver(say.page(two.socket.last('browse').ref, [{ room: 'a', members: 1, max: 4 }])); await two.clock.pass(1); });
  assert.equal(lists.at(-1).rooms.length, 1);
  await act(async () => { root.render(null); await settle(); });
});

test('a server renders what is there before a room is', () => {
  function Page() {
    const { state, room } = useRoom('arena', 'lobby'), { rooms } = useRooms('arena');
    return `${state} ${useShared(room, (s) => s.turn)} ${rooms}`;
  }
  assert.equal(renderToString(h(Page)), 'joining undefined null');
});

test('a row with a key does not render again when it moves in its list', async () => {
  const p = await page(), host = new Shown(struct({ lines: keyed(struct({ n: number(1, 4) })) })), rendered = [];
  const lines = (...ns) => ({ lines: ns.map((n) => ({ n })) });
  const Line = memo(({ line }) => { rendered.push(line.n); return null; });
  const Lines = ({ room }) => useShared(room, (shared) => shared.lines).map((line) => h(Line, { key: line.n, line }));
  await p.show(h(Game, { seen: [] }, (room) => h(Lines, { room })));
  await p.does(() => p.socket.up());
  await p.say(say.joined({ ref: p.socket.last('join').ref, shares: true }), say.state(6, 1, host.whole(lines(1, 2, 3))));
  rendered.length = 0;
  await p.say(say.state(0, 2, host.changes(lines(2, 3, 4))));
  assert.deepEqual([...new Set(rendered)], [4]);
});
