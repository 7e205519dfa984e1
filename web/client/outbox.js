import { encode } from './codec.js';
import { Pace } from './pace.js';

const SEND_AHEAD = 256 << 10; // bytes that may wait in the socket before sending pauses
const MIN_PAUSE_MS = 20; // the shortest pause

/**
 * The part of a room that an outbox uses.
 * @typedef {object} Sender
 * @property {number} _due the size of its next frame; 0 if it has none
 * @property {() => Uint8Array} _take returns that frame, which counts as sent
 */

/**
 * Sends the frames of one connection. Control frames are sent immediately. Inputs are sent round-robin by room, no
 * faster than the gateway and the socket allow.
 */
export class Outbox {
  #socket;
  #env;
  #pace;
  /** @type {Set<Sender>} rooms with something to send, the next one first */
  #rooms = new Set();
  #timer = null;
  /** The rate limit that holds inputs back, or ''. */
  exceeded = '';

  /** @param {import('./limpet.js').WebSocketLike} socket @param {import('./deadline.js').Env} env */
  constructor(socket, env) {
    this.#socket = socket;
    this.#env = env;
    this.#pace = new Pace(env.now());
  }

  /** @param {{frameRate: number, byteRate: number}} welcome */
  learn(welcome) { this.#pace.learn(welcome); }

  /** True while the rate limit delays pongs. */
  get isBehind() { return this.#pace.isBehind; }

  /** @param {Uint8Array} frame */
  send(frame) {
    if (this.#socket.readyState !== 1) return;
    this.#pace.spend(this.#env.now(), frame.length);
    this.#socket.send(/** @type {Uint8Array<ArrayBuffer>} */ (frame));
    if (this.#pace.needsPing) this.ping();
  }

  ping() {
    const echo = Math.floor(this.#env.now() * 1000);
    this.#pace.pinged(echo);
    this.send(encode.ping({ echo }));
    return echo;
  }

  /** @param {number} echo of a ping that was answered */
  ponged(echo) {
    this.#pace.ponged(this.#env.now(), echo);
    if (this.#timer !== null) this.#flush();
  }

  /** Pauses inputs for at least ms milliseconds, after the gateway has reported a rate limit. @param {number} ms */
  pause(ms) { this.#pace.pause(this.#env.now(), ms, this.ping()); }

  /** Sends a room's inputs, immediately or in its turn. @param {Sender} room */
  queue(room) {
    this.#rooms.add(room);
    if (this.#timer === null) this.#flush();
  }

  #flush() {
    this.#env.clearTimeout(this.#timer);
    this.#timer = null;
    this.exceeded = '';
    for (const room of this.#rooms) { // a room that is added again is visited again, after the others
      const size = room._due;
      const ms = size > 0 ? this.#wait(size) : 0;
      if (ms > 0) {
        this.exceeded = this.#pace.exceeded(size);
        this.#timer = this.#env.setTimeout(() => this.#flush(), Math.max(ms, MIN_PAUSE_MS));
        return;
      }
      this.#rooms.delete(room);
      if (size === 0) continue;
      this.#rooms.add(room);
      this.send(room._take());
    }
  }

  /** @param {number} size */
  #wait(size) {
    if ((this.#socket.bufferedAmount ?? 0) >= SEND_AHEAD) return MIN_PAUSE_MS;
    return this.#pace.wait(this.#env.now(), size);
  }

  close() {
    this.#env.clearTimeout(this.#timer);
    this.#rooms.clear();
  }
}
