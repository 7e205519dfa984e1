// The game of bench/network/game on Colyseus, with HTTPS and its defaults: node network-server.mjs HOST:PORT CERTIFICATE KEY
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { Room, Server } from '@colyseus/core';
import { Encoder, schema, t } from '@colyseus/schema';
import { WebSocketTransport } from '@colyseus/ws-transport';

const GRACE_SECONDS = 30; // Limpet's default
Encoder.BUFFER_SIZE = 512 << 10; // it must hold the largest state

const Animal = schema({ x: t.float32(), y: t.float32() }, 'Animal');
const World = schema({ tickedAt: t.float64(), moves: t.map('uint32'), animals: t.array(Animal), terrain: t.array('string') }, 'World');

class Turns extends Room {
  onCreate() {
    this.state = new World().assign({ tickedAt: 0 });
    this.onMessage('Move', (client, { number }) => { this.state.moves.set(client.sessionId, number); });
  }

  onDrop(client) { this.allowReconnection(client, GRACE_SECONDS); }

  onLeave(client) { this.state.moves.delete(client.sessionId); }
}

class Field extends Turns {
  onCreate({ animals = 0, terrainKB = 0 }) {
    super.onCreate();
    for (let i = 0; i < animals; i++) this.state.animals.push(new Animal().assign({ x: 4000 * Math.random(), y: 4000 * Math.random() }));
    for (let i = 0; i < terrainKB; i++) this.state.terrain.push(randomBytes(750).toString('base64'));
    this.setTimestep(() => this.tick(), 50);
  }

  tick() {
    this.state.tickedAt = Date.now();
    for (const animal of this.state.animals) {
      const angle = 2 * Math.PI * Math.random();
      animal.x += 3 * Math.cos(angle);
      animal.y += 3 * Math.sin(angle);
    }
  }
}

const [address, certificate, key] = process.argv.slice(2), [host, port] = address.split(':');
const https = createServer({ cert: readFileSync(certificate), key: readFileSync(key) });
const server = new Server({ transport: new WebSocketTransport({ server: https }), greet: false });
server.define('turns', Turns).filterBy(['match']);
server.define('field', Field, { animals: 10 }).filterBy(['match']);
server.define('herd', Field, { animals: 100 }).filterBy(['match']);
server.define('large', Field, { terrainKB: 320 }).filterBy(['match']);
await server.listen(Number(port), host);
