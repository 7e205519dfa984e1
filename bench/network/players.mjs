// Runs players for players.go, with each system's own client:
//
//   node players.mjs CLIENT PACKAGES
//
// CLIENT is "colyseus", or the path of limpet.js. PACKAGES is a directory in which npm has installed ws and, if needed,
// Colyseus. Each line of standard input calls a method of a Player, and a line of standard output says when it has returned.
import { EventEmitter, once } from 'node:events';
import { createRequire } from 'node:module';
import { createInterface } from 'node:readline';
import { pathToFileURL } from 'node:url';
import { joinColyseus, joinLimpet } from './clients.mjs';
import { Recording } from './recording.mjs';

const [client, packages] = process.argv.slice(2);
const require = createRequire(`${packages}/`);

console.log = console.info = () => {}; // standard output is for results, and Colyseus narrates its reconnects
/** @type {Set<{url: string, terminate: () => void}>} */
const openSockets = new Set();
globalThis.WebSocket = class extends require('ws') {
  /** @param {unknown[]} args */
  constructor(...args) {
    super(...args);
    this.on('open', () => openSockets.add(this)).on('close', () => openSockets.delete(this));
  }
};
const [join, library] = client === 'colyseus' ? [joinColyseus, require('@colyseus/sdk')] : [joinLimpet, await import(pathToFileURL(client))];

class Player {
  #events = new EventEmitter();
  /** @type {import('./clients.mjs').Seat} */
  #seat;
  #left = ''; // why the membership has ended, or never began
  #sent = 0; // the number of the last move
  #shown = 0; // that of the last one in a state
  #tickedAt = 0; // of the last state
  #maxAge = 0;
  #reconnects = 0;
  #url = '';
  /** @type {Recording | undefined} */
  #recording;

  /** Returns with the first state, or when the client has given up. @param {{url: string, kind: string, name: string}} to */
  async join(to) {
    this.#url = to.url;
    const ended = Promise.race([once(this.#events, 'state'), once(this.#events, 'left')]);
    const left = (why) => { this.#left = why; this.#events.emit('left'); };
    this.#seat = await join(library, to, {
      state: (tickedAt, move) => {
        this.#maxAge = Math.max(this.#maxAge, this.#age);
        [this.#tickedAt, this.#shown] = [tickedAt, move];
        this.#recording?.shown(move);
        this.#events.emit('state');
      },
      doubted: () => this.#events.emit('doubted'),
      resumed: () => { this.#reconnects++; this.#events.emit('resumed'); },
      left,
    }).catch((err) => left(String(err)));
    await ended;
  }

  get #age() { return this.#tickedAt ? Date.now() - this.#tickedAt : 0; }

  #send() {
    this.#sent++;
    this.#recording?.sent(this.#sent);
    if (!this.#left) this.#seat.move(this.#sent);
  }

  /** Moves from now on, at random intervals with a mean of ms. @param {number} ms */
  keepMoving(ms) {
    this.#send();
    setTimeout(() => this.keepMoving(ms), ms * (0.5 + Math.random()));
  }

  /** Returns when a state shows this move or a later one. */
  async move() {
    this.#send();
    for (const number = this.#sent; this.#shown < number;) await once(this.#events, 'state');
  }

  async awaitDoubt() { await once(this.#events, 'doubted'); }

  /** Drops the connection, and returns with the first state on the next one. */
  resume() {
    return new Promise((resolve) => {
      this.#events.once('resumed', () => this.#events.once('state', resolve));
      this.drop();
    });
  }

  /** Ends the open sockets on this player's path, without the client's doing. */
  breakSockets() {
    for (const socket of openSockets) if (socket.url.startsWith(this.#url)) socket.terminate();
  }

  startRecording() { this.#recording = new Recording(() => this.#age); }
  drop() { this.#seat.drop(); }
  wake() { this.#seat.wake(); }
  resetMaxAge() { this.#maxAge = 0; }

  status() {
    return {
      left: this.#left, reconnects: this.#reconnects, age: this.#age / 1000, maxAge: Math.max(this.#maxAge, this.#age) / 1000,
      recorded: this.#recording?.summary(),
    };
  }
}

/** @type {Player[]} */
const players = [];
createInterface({ input: process.stdin }).on('close', () => process.exit()).on('line', async (line) => {
  const { call, player: id, method, argument } = JSON.parse(line), player = players[id] ??= new Player();
  await player[method](argument);
  process.stdout.write(`${JSON.stringify({ call, status: player.status() })}\n`);
});
