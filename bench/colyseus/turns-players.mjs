// The players of the games of bench/turns, with each system's own client:
//
//   node turns-players.mjs CLIENT URL GAME DURABILITY ROOMS ROWS CHANGED-BYTES
//
// CLIENT and the output are as in players.mjs. A latency is the time from a move until its player sees the result.
import { randomBytes } from 'node:crypto';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import WebSocket from 'ws';

const [client, url, game, durability, rooms, rows, changed] = process.argv.slice(2);
const JOINING_AT_ONCE = 25;

// Players come from many addresses, as real ones do.
const sockets = [];
let dialed = 0;
globalThis.WebSocket = class extends WebSocket {
  constructor(address, options) {
    super(address, options?.headers ? options.protocols : options, { localAddress: `127.0.0.${1 + dialed++ % 250}` });
    this.on('upgrade', (response) => sockets.push(response.socket));
  }
};

/** @param {string} why */
function fail(why) {
  console.error(why);
  process.exit(1);
}

/**
 * @typedef {object} Seat
 * @property {(type: string, data: object) => void} send
 * @property {(type: string, data: object) => Promise<unknown>} request
 * @property {(onState: (state: any) => void) => void} follow
 */

/** @type {(name: string) => Promise<Seat>} */
async function joinLimpet(name) {
  const { connect } = await import(pathToFileURL(client));
  const connection = connect(url), room = await connection.join(`${game}-${durability}`, name);
  connection.on('dropped', () => fail('a connection has ended'));
  room.on('failed', ({ text }) => fail(text));
  return {
    send: (type, data) => room.send({ type, ...data }),
    request: (type, data) => room.request({ type, ...data }),
    follow: (onState) => room.follow(onState),
  };
}

/** @type {(name: string) => Promise<Seat>} */
async function joinColyseus(name) {
  const { Client } = await import('@colyseus/sdk');
  const room = await new Client(url).joinOrCreate(game, { match: name });
  let respond;
  room.onLeave(() => fail('a connection has ended'));
  room.onMessage('Response', (response) => respond(response));
  return {
    send: (type, data) => room.send(type, data),
    request: (type, data) => new Promise((resolve) => {
      respond = resolve;
      room.send(type, data);
    }),
    follow: (onState) => room.onStateChange(onState),
  };
}

const join = client === 'colyseus' ? joinColyseus : joinLimpet;
let states = 0, inputs = 0, latencies = [];

/** @type {(n: number) => number} */
const below = (n) => Math.floor(n * Math.random());

/**
 * Seats players who move in turn, in a room whose state counts the moves.
 * @param {number} number @param {number} players @param {(seat: Seat) => void} move
 */
async function takeTurns(number, players, move) {
  const seats = [];
  let moves = 0, shown;
  for (let i = 0; i < players; i++) {
    const seat = await join(`room-${number}`);
    seat.follow((state) => {
      states++;
      if (state.moves === moves && seat === seats[(moves - 1) % players]) shown();
    });
    seats.push(seat);
  }
  return () => new Promise((resolve) => {
    shown = resolve;
    move(seats[moves++ % players]);
  });
}

// A game fills the room with a number, and returns a function that makes a move and waits for its result.
const games = {
  table: {
    moveMs: 3000,
    fill: (number) => takeTurns(number, 2 + number % 3, (seat) => seat.send('Move', { cell: below(64) })),
  },
  market: {
    moveMs: 1000,
    fill: (number) => takeTurns(number, 6, (seat) => seat.send('Offer', { price: below(10_000), text: randomBytes(30).toString('base64') })),
  },
  farm: {
    moveMs: 1000,
    async fill(number) {
      const seat = await join(`room-${number}`);
      await seat.request('Fill', { rows: Number(rows) });
      return () => seat.request('Tend', { bytes: Number(changed) });
    },
  },
  colony: { moveMs: 50, fill: (number) => games.farm.fill(number) },
};
const { moveMs, fill } = games[game];

/** @param {() => Promise<unknown>} move */
async function play(move) {
  for (let due = performance.now() + moveMs * Math.random(); ; due += moveMs) {
    await sleep(Math.max(0, due - performance.now()));
    const sent = performance.now();
    inputs++;
    await move();
    latencies.push(performance.now() - sent);
  }
}

const filled = [];
let next = 0;
await Promise.all(Array.from({ length: JOINING_AT_ONCE }, async () => {
  while (next < Number(rooms)) filled.push(await fill(next++));
}));
filled.forEach(play);
console.log('{}');

let read = 0;
createInterface({ input: process.stdin }).on('close', () => process.exit()).on('line', () => {
  const total = sockets.reduce((sum, socket) => sum + socket.bytesRead, 0);
  console.log(JSON.stringify({ states, inputs, latencies, bytes: total - read }));
  [states, inputs, latencies, read] = [0, 0, [], total];
});
