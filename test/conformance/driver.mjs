// Drives the JavaScript client for the conformance suite, as README.md describes.
import { createInterface } from 'node:readline';
import { connect } from '../../web/client/limpet.js';

const TYPES = { shared: { arena: { turn: 'number', hand: ['text'], seats: [{ cards: 'number' }, 'number'] } } };

let outputs = [], client, sockets, socket, rooms, limits, unwatch, saved = new Map();
const report = (output) => outputs.push(output);

let added, shown; // the rows that `each` has reported
const textOf = (row) => row.text ?? row;

let now = 0;
const timers = new Set();
const env = {
  now: () => now,
  random: Math.random,
  setTimeout(fn, ms) {
    const timer = { fn, at: now + ms };
    timers.add(timer);
    return timer;
  },
  clearTimeout: (timer) => timers.delete(timer),
};

async function advance(ms) {
  for (const end = now + ms; ;) {
    await new Promise(setImmediate);
    const [next] = [...timers].filter((t) => t.at <= end).sort((a, b) => a.at - b.at);
    now = Math.max(now, next?.at ?? end);
    if (!next) return;
    timers.delete(next);
    next.fn();
  }
}

class Socket {
  readyState = 0;
  constructor(url, protocol) {
    this.protocol = protocol;
    sockets.push(this);
    report({ socket: 'connect' });
  }
  send(frame) { report({ sent: Buffer.from(frame).toString('hex') }); }
  close() {
    if (this.readyState !== 3) report({ socket: this.readyState === 0 ? 'cancel' : 'disconnect' });
    this.readyState = 3;
  }
}

function exact(x) {
  if (x instanceof Uint8Array) return { bytes: Buffer.from(x).toString('hex') };
  if (typeof x === 'number' && !Number.isFinite(x)) return { number: String(x) };
  if (x === null || typeof x !== 'object') return x;
  return Array.isArray(x) ? x.map(exact) : Object.fromEntries((x instanceof Map ? [...x] : Object.entries(x)).map(([k, v]) => [k, exact(v)]));
}

function listen(room, label) {
  const on = (name, fields, event = name) => room.on(name, (e) => report({ event, room: label, ...fields(e) }));
  for (const name of ['message', 'latest', 'ephemeral']) on(name, (m) => ({ data: m.text, key: m.key }));
  for (const name of ['gap', 'rewound', 'skipped', 'ack', 'failed', 'left', 'store', 'notice', 'waiting', 'mismatch', 'status']) on(name, (e) => e);
  for (const name of ['dropped', 'resumed', 'throttled']) on(name, () => ({}));
  on('error', ({ code }) => ({ code }));
  on('led', ({ to }) => ({ to }), 'transferred');
  room.follow((shared) => report({ event: 'state', room: label, value: exact(shared) }));
  rooms.set(label, room);
}

const codeOf = (err) => (err instanceof RangeError ? 107 : err.code ?? String(err));
const settle = (id, promise, fields) => promise.then((v) => report({ result: id, ...fields(v) }), (err) => report({ result: id, code: codeOf(err) }));
const roomsOf = (page) => Object.fromEntries(page.rooms.map((r) => [r.room, r.members]));

const commands = {
  async start({ token, guest, maxInputs, again, version, types }) {
    client?.close();
    await advance(0);
    outputs = [];
    sockets = [];
    rooms = new Map();
    if (!again) saved = new Map();
    const storage = { getItem: (key) => saved.get(key) ?? null, setItem: (key, value) => saved.set(key, value), removeItem: (key) => saved.delete(key) };
    client = connect('ws://gateway/', { WebSocket: Socket, env, token, version, types: types && TYPES, guest: guest ? storage : undefined });
    client.on('closed', ({ code }) => report({ result: 'start', code }));
    client.on('update', (e) => report({ event: 'update', version: e.version }));
    client.on('full', () => report({ event: 'full' }));
    limits = { maxCount: maxInputs };
  },
  fail() {
    const attempt = sockets.at(-1);
    attempt.readyState = 3;
    attempt.onclose({ code: 1006, reason: '' });
  },
  wake: () => client.wake(),
  open({ oldest }) {
    socket = oldest ? sockets.find((s) => s.readyState === 0) : sockets.at(-1);
    socket.readyState = 1;
    socket.onopen({});
  },
  receive: ({ hex }) => socket.onmessage?.({ data: Uint8Array.from(Buffer.from(hex, 'hex')).buffer }),
  close({ code }) {
    socket.readyState = 3;
    socket.onclose({ code, reason: '' });
  },
  wait: ({ ms }) => advance(ms),
  stall({ ms }) { now += ms; },
  join({ id, room: label, kind, name, mode, data, filter, settings, reclaim }) {
    const joining = settings === undefined ? client.join(kind, name, { mode, data, filter, reclaim, limits }) : client.create(kind, settings, { name, data, limits });
    settle(id, joining, (room) => {
      listen(room, label);
      return { id: room.id, member: room.member };
    });
  },
  send({ room, data, latest, view }) {
    try {
      report({ returned: true, n: rooms.get(room).send(data, { latest, viewTime: view }) });
    } catch (err) {
      report({ returned: true, code: codeOf(err) });
    }
  },
  request({ id, room, data, view }) { settle(id, rooms.get(room).request(data, { viewTime: view }), (answer) => ({ data: answer.text })); },
  stepAway({ id, room }) { settle(id, rooms.get(room).stepAway(), () => ({})); },
  leave({ id, room }) { settle(id, rooms.get(room).leave(), () => ({})); },
  list({ id, kind, most, after, filter }) { settle(id, client.rooms(kind, { most, after, filter }), (page) => ({ rooms: roomsOf(page), next: page.next })); },
  watch({ id, kind, most, after, filter }) {
    const failed = (err) => { if (!err.retryable) report({ result: id, code: err.code }); };
    unwatch = client.watch(kind, { most, after, filter }, (page) => report({ event: 'page', rooms: roomsOf(page) }), failed);
  },
  each({ room: label }) {
    const room = rooms.get(label), all = shown = [];
    added = [];
    room.each(() => room.shared.log, (row) => { added.push(textOf(row)); });
    room.each(() => room.shared.log, (row) => {
      const text = textOf(row);
      all.push(text);
      return () => all.splice(all.indexOf(text), 1);
    });
  },
  rows: () => report({ returned: true, added: added.splice(0).join(''), shown: shown.sort().join('') }),
  unwatch: () => unwatch(),
  now: ({ room }) => report({ returned: true, seconds: Math.round(rooms.get(room).now() / 1000) }),
  look: ({ room }) => report({ returned: true, user: client.user, state: client.connectionState, id: rooms.get(room)?.id }),
};

for await (const line of createInterface({ input: process.stdin })) {
  const command = JSON.parse(line);
  try {
    await commands[command.do](command);
    await advance(0);
  } catch (err) {
    report({ exception: err.stack });
  }
  console.log(JSON.stringify(outputs));
  outputs = [];
}
