// The table and the farm of bench/turns on Colyseus, which write each move to Redis before any player sees it. With
// default-patches, Colyseus sends the changes of a table every 50 ms instead, as it does unless a game says otherwise.
//
//   node turns.mjs HOST:PORT REDIS-URL [default-patches]
//
// Colyseus leaves storing to the game. These games do the least: nothing fences a second writer, or restores a room.
import { Room, Server } from '@colyseus/core';
import { schema, t } from '@colyseus/schema';
import { WebSocketTransport } from '@colyseus/ws-transport';
import { Redis } from 'ioredis';

const CELLS = 64;
// The rooms send their patches themselves. Without any patch rate, each would run a timer at 60 Hz.
const PATCH_MS = 60_000;

const [address, redisURL, defaultPatches] = process.argv.slice(2);
const redis = new Redis(redisURL);

const Player = schema({ id: t.string(), name: t.string(), score: t.uint32() }, 'Player');
const Board = schema({ players: t.array(Player), cells: t.array('uint8'), turn: t.uint8(), moves: t.uint32() }, 'Board');

/** @type {(n: number) => number} */
const below = (n) => Math.floor(n * Math.random());

class Table extends Room {
  onCreate() {
    this.maxClients = 4;
    if (!defaultPatches) this.patchRate = PATCH_MS;
    this.state = new Board().assign({ turn: 0, moves: 0 });
    this.state.cells.push(...new Array(CELLS).fill(0));
    this.onMessage('Move', (client, { cell }) => this.move(client, cell));
  }

  onJoin(client) {
    this.state.players.push(new Player().assign({ id: client.sessionId, name: 'a player', score: 0 }));
    return this.save();
  }

  async move(client, cell) {
    const board = this.state, player = board.players[board.turn];
    if (player.id !== client.sessionId || !(cell >= 0 && cell < CELLS)) return;
    board.cells[cell] = board.turn + 1;
    player.score++;
    board.turn = (board.turn + 1) % board.players.length;
    board.moves++;
    await this.save();
  }

  async save() {
    await redis.set(this.roomId, JSON.stringify(this.state));
    if (!defaultPatches) this.broadcastPatch();
  }
}

// A farm is a hash with a field for each plot, so that a move writes only its own.
class Farm extends Room {
  onCreate() {
    this.patchRate = PATCH_MS;
    this.plots = [];
    this.onMessage('Fill', async (client, { rows }) => {
      this.plots = Array.from({ length: rows }, () => ({ crop: `crop ${below(50)}`, x: below(4000), y: below(4000), growth: below(100) }));
      await redis.hset(this.roomId, new Map(this.plots.map((plot, i) => [i, JSON.stringify(plot)])));
      client.send('Response', rows);
    });
    this.onMessage('Tend', async (client) => {
      const i = below(this.plots.length), plot = this.plots[i];
      plot.growth++;
      await redis.hset(this.roomId, i, JSON.stringify(plot));
      client.send('Response', plot.growth);
    });
  }
}

const [host, port] = address.split(':');
const server = new Server({ transport: new WebSocketTransport(), greet: false });
server.define('table', Table).filterBy(['match']);
server.define('farm', Farm).filterBy(['match']);
await server.listen(Number(port), host);
