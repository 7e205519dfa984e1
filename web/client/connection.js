import { decode, SUBPROTOCOL } from './codec.js';
import * as Type from './frame-types.js';
import { deadline } from './deadline.js';
import { Outbox } from './outbox.js';

// Browsers do not report which of the two is the cause.
const NEVER_OPENED = 'no gateway answers, or it does not allow this origin (--origins)';
const NO_ANSWER = 'no gateway answers';
const CLOSE_MS = 1_000; // from an error to the close that should follow
const PING_MS = 2_000;
const GATEWAY_PINGS_SINCE = 3; // the minor version
const MIN_IDLE_HEARTBEAT = 5_000; // gateways check for idle clients only once per second

/**
 * One WebSocket connection. It performs the handshake, sends heartbeats, measures the round-trip time, and ends exactly
 * once.
 */
export class Connection {
  #out;
  #timer = null; // of the next beat
  #checkedAt = 0;
  #quiet = 0; // ms without a message, as #beat counts them
  #used = true; // since the last beat, for anything but heartbeats
  #usedAt = 0;
  #keptAliveAt = -Infinity;
  /** @type {?number} */
  #rtt = null;
  #pongedAt = 0;
  #deadlines = new Map(); // name -> function that cancels the deadline

  constructor({ url, socket, env, hello, openMs, helloMs, pingMs, onWelcome, onFrame, onEnd }) {
    Object.assign(this, { url, socket, env, pingMs, onWelcome, onFrame, onEnd });
    this.#out = new Outbox(socket, env);
    this.welcome = this.lastError = null;
    this.opened = this.ended = false;
    this.receivedAt = env.now();
    socket.binaryType = 'arraybuffer';
    socket.onopen = () => this.#opened(hello);
    socket.onmessage = (e) => this.#message(e.data);
    socket.onclose = (e) => this.end(this.opened ? 'closed' : NEVER_OPENED, e?.code ?? 1006, e?.reason ?? '');
    socket.onerror = (e) => this.#failed(e);
    this.#setDeadline(Math.min(openMs, helloMs), 'open', () => { if (!this.opened) this.end(`${NO_ANSWER} within ${openMs / 1000} s`); });
    this.#setDeadline(helloMs, 'welcome', () => this.end('timeout waiting for the welcome frame'));
  }

  /** The smoothed round-trip time. Reading it keeps it up to date. */
  get rtt() {
    this.#used = true;
    return this.#rtt;
  }

  /** Sends a control frame, ahead of all queued inputs. */
  send(frame) {
    this.#used = true;
    if (!this.ended) this.#out.send(frame);
  }

  /** Queues a room that has inputs to send. */
  queue(room) {
    this.#used = true;
    if (!this.ended) this.#out.queue(room);
  }

  /** The rate limit that holds inputs back, or ''. */
  get exceeded() { return this.#out.exceeded; }

  /** Pauses inputs for ms milliseconds. */
  pause(ms) { this.#out.pause(ms); }

  /** Ends the connection unless a message arrives within ms milliseconds. */
  probe(ms) {
    if (this.ended || !this.welcome) return;
    const sentAt = this.env.now();
    this.#out.ping();
    this.#setDeadline(ms, 'probe', () => { if (this.receivedAt <= sentAt) this.end('no answer'); });
  }

  end(why, code = 1006, text = '') {
    if (this.ended) return;
    this.ended = true;
    this.env.clearTimeout(this.#timer);
    for (const off of this.#deadlines.values()) off();
    this.#out.close();
    const s = this.socket;
    s.onopen = s.onmessage = s.onclose = null;
    s.onerror = () => {};
    // The gateway's history shows the reason, of at most 123 bytes. If the gateway caused the close, it has its own.
    const reason = why === 'closed' || code === 4000 ? '' : why === 'silent' ? 'nothing received from the gateway' : why;
    try { s.close(1000, reason.replace(/[^ -~]/g, '?').slice(0, 123)); } catch { /* it never opened */ }
    this.onEnd({ why, code, text });
  }

  #setDeadline(ms, what, fn) {
    this.#deadlines.get(what)?.();
    this.#deadlines.set(what, deadline(this.env, ms, fn));
  }

  #opened(hello) {
    this.opened = true;
    if (this.socket.protocol === SUBPROTOCOL) this.send(hello);
    else this.end('the server that answered is not a gateway');
  }

  // A close event follows an error, except in Node before version 22 for a connection that never opened.
  // Outside of browsers the error may have a reason.
  #failed(e) {
    if (!this.opened) this.end(e?.message ? `${NO_ANSWER}: ${e.message}` : NEVER_OPENED);
    else this.#setDeadline(CLOSE_MS, 'close', () => this.end('broken'));
  }

  #message(data) {
    this.receivedAt = this.env.now();
    this.#quiet = 0;
    let frame;
    try {
      if (typeof data === 'string') throw new RangeError('text message');
      frame = decode(new Uint8Array(data));
    } catch (err) {
      this.end(`bad frame: ${err.message}`);
      return;
    }
    if (frame && frame.type !== Type.Pong) this.#used = true;
    if (!frame) this.#keptAlive();
    else if (frame.type === Type.Welcome) this.#welcomed(frame);
    else if (frame.type === Type.Pong) this.#ponged(frame.echo);
    else if (this.welcome || frame.type === Type.Error || frame.type === Type.GoAway) this.onFrame(frame);
  }

  #welcomed(frame) {
    if (this.welcome) return;
    this.welcome = frame;
    this.#deadlines.get('welcome')();
    this.#out.learn(frame);
    this.heartbeat = Math.max(frame.heartbeat, 200);
    this.#checkedAt = this.env.now();
    this.onWelcome(frame);
    if (!this.ended) this.#beat();
  }

  // One timer sends heartbeats and detects silence. A hidden page's timers may run only once per minute, so a late beat
  // counts as one heartbeat interval. Two intervals without a message end the connection.
  #beat() {
    const now = this.env.now();
    this.#quiet += Math.min(now - this.#checkedAt, this.heartbeat);
    this.#checkedAt = now;
    if (this.#quiet >= 2 * this.heartbeat) {
      this.end('silent');
      return;
    }
    if (this.#used) this.#usedAt = now;
    this.#used = false;
    if (!this.#idle(now) || this.#quiet >= this.heartbeat) this.#out.ping();
    this.#scheduleBeat();
  }

  /**
   * Reports whether the heartbeat is left to the gateway, whose pings cost it less than answering ours.
   * @param {number} now
   */
  #idle(now) {
    return this.pingMs === undefined && this.welcome?.minor >= GATEWAY_PINGS_SINCE && this.heartbeat >= MIN_IDLE_HEARTBEAT &&
      !this.#used && now - this.#usedAt >= this.heartbeat;
  }

  // A frame of an unknown type accompanies each WebSocket ping. If they repeat quickly, the gateway is missing the pongs.
  #keptAlive() {
    const now = this.receivedAt;
    if (!this.#idle(now)) return;
    if (now - this.#keptAliveAt < this.heartbeat / 2) this.#out.ping();
    this.#keptAliveAt = this.#checkedAt = now;
    this.#scheduleBeat();
  }

  #scheduleBeat() {
    this.env.clearTimeout(this.#timer);
    this.#timer = this.env.setTimeout(() => this.#beat(), Math.min(this.pingMs ?? PING_MS, this.heartbeat / 2));
  }

  #ponged(echo) {
    const now = this.env.now(), sample = now - echo / 1000, stale = now - this.#pongedAt > this.heartbeat;
    this.#pongedAt = now;
    if (sample >= 0) this.#rtt = this.#rtt === null || stale ? sample : this.#rtt * 0.7 + sample * 0.3;
    this.#out.ponged(echo);
    // In hidden pages, browsers throttle timers that are set by timers much more than those set by messages.
    if (!this.ended) this.#scheduleBeat();
  }
}
