import { decode, SUBPROTOCOL } from './codec.js';
import * as Type from './frame-types.js';
import { deadline } from './deadline.js';
import { isHidden } from './globals.js';
import { Liveness } from './liveness.js';
import { Outbox } from './outbox.js';

// Browsers do not report which of the two is the cause.
const NEVER_OPENED = 'no gateway answers, or it does not allow this origin (--origins)';
const NO_ANSWER = 'no gateway answers';
const CLOSE_MS = 1_000; // from an error to the close that should follow
const NO_WELCOME = 'timeout waiting for the welcome frame';
const WELCOME_MS = 5_000; // gateways allow 3 s for authentication
const PING_MS = 2_000;
const MIN_IDLE_HEARTBEAT = 5_000; // gateways check for idle clients only once per second
const CHECK_MS = 2_000;
const TLS_RECORD = 16 << 10; // a proxy may join a state's fragments up to this size

/** Describes an attempt that has not opened. @param {number} ms */
export const noAnswerWithin = (ms) => `${NO_ANSWER} within ${Math.round(ms / 100) / 10} s`;

/**
 * One WebSocket connection. It performs the handshake, sends heartbeats, measures the round-trip time, and ends exactly
 * once.
 */
export class Connection {
  #out;
  #liveness;
  /** The time of the hello. Whatever arrives was sent after it. */
  sentAfter = 0;
  timedOut = false; // the socket has not opened in time
  #timer = null; // of the next beat
  #checkedAt = 0;
  #quiet = 0; // ms without a message, as #beat counts them
  #rttRead = true; // since the last beat
  #rttReadAt = 0;
  #keptAliveAt = -Infinity;
  /** @type {?number} */
  #rtt = null;
  #pongedAt = 0;
  #deadlines = new Map(); // name -> function that cancels the deadline

  constructor({ url, socket, env, lateMs, openMs, helloMs, pingMs, rtt, isNeeded, awaitsState, awaitsReply,
    onLate, onOpen, onWelcome, onFrame, onDoubt, onEnd }) {
    Object.assign(this, { socket, env, pingMs, isNeeded, onOpen, onWelcome, onFrame, onEnd });
    this.url = url;
    this.#liveness = new Liveness(env, rtt, {
      matters: () => this.#isWatched,
      isSeen: () => this.welcome !== null && !isHidden(),
      awaitsReply,
      expected: () => (awaitsState() ? TLS_RECORD : 0),
      ping: () => this.#ping(),
      changed: onDoubt,
    });
    this.#out = new Outbox(socket, env);
    this.welcome = this.lastError = null;
    this.opened = this.ended = false;
    this.beganAt = this.receivedAt = env.now();
    socket.binaryType = 'arraybuffer';
    socket.onopen = () => this.#opened();
    socket.onmessage = (e) => this.#message(e.data);
    socket.onclose = (e) => this.end(this.opened ? 'closed' : NEVER_OPENED, e?.code ?? 1006, e?.reason ?? '');
    socket.onerror = (e) => this.#failed(e);
    const timeOut = () => {
      this.timedOut = true;
      this.end(noAnswerWithin(openMs));
    };
    const late = () => {
      this.#setDeadline(openMs - lateMs, 'open', timeOut);
      onLate();
    };
    this.#setDeadline(Math.min(lateMs, openMs), 'open', lateMs < openMs ? late : timeOut);
    this.#setDeadline(helloMs, 'welcome', () => this.end(NO_WELCOME));
  }

  /** The smoothed round-trip time. Reading it keeps it up to date. */
  get rtt() {
    this.#rttRead = true;
    return this.#rtt;
  }

  /** The round-trip time without outliers, or null. */
  get usualRtt() { return this.#liveness.rtt; }
  get doubted() { return this.#liveness.doubted; }

  // Whether silence raises a doubt.
  get #isWatched() { return this.isNeeded() && !this.#out.isBehind; }

  /** Sends the hello. Authentication takes time, so a late welcome raises a doubt only if the path is suspected already. */
  greet(hello, suspected) {
    this.sentAfter = this.env.now();
    this.send(hello);
    if (suspected) this.#liveness.asked();
  }

  /** Shortens the wait for the welcome, except where the handshake has shown that the path or the gateway is slow. */
  expectWelcome() {
    const ms = Math.max(WELCOME_MS, 2 * (this.env.now() - this.beganAt));
    this.#setDeadline(ms, 'prompt welcome', () => { if (!this.welcome) this.end(NO_WELCOME); });
  }

  /** Starts the pings that follow traffic, because an HTTP request takes the same path. */
  watchPath() { this.#liveness.traffic(0); }

  /** Sends a control frame, ahead of all queued inputs. */
  send(frame) {
    this.#liveness.traffic(frame.length);
    if (!this.ended) this.#out.send(frame);
  }

  /** Queues a room that has inputs to send. */
  queue(room) {
    this.#liveness.traffic(room._due);
    if (!this.ended) this.#out.queue(room);
  }

  /** The rate limit that holds inputs back, or ''. */
  get exceeded() { return this.#out.exceeded; }

  /** Pauses inputs for ms milliseconds. */
  pause(ms) { this.#out.pause(ms); }

  /** Checks the connection after the page has woken. If nothing depends on it, it ends without an answer. */
  check() {
    const sentAt = this.env.now();
    if (this.#isWatched) this.#liveness.woke();
    else this.#setDeadline(CHECK_MS, 'check', () => { if (this.receivedAt <= sentAt) this.end('no answer'); });
    if (this.welcome) this.#ping();
  }

  end(why, code = 1006, text = '') {
    if (this.ended) return;
    this.ended = true;
    this.env.clearTimeout(this.#timer);
    for (const off of this.#deadlines.values()) off();
    this.#out.close();
    this.#liveness.stop();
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

  #opened() {
    this.opened = true;
    this.#deadlines.get('open')();
    if (this.socket.protocol === SUBPROTOCOL) this.onOpen();
    else this.end('the server that answered is not a gateway');
  }

  // Not every WebSocket class follows an error with a close event if the connection never opened.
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
    const isTraffic = frame !== null && frame.type !== Type.Pong;
    this.#liveness.heard(data.byteLength, isTraffic);
    if (this.ended) return; // by a listener for the end of a doubt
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
    this.#liveness.answered(this.sentAfter);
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
    this.#noteUse(now);
    if (!this.#idle(now) || this.#quiet >= this.heartbeat) this.#ping();
    this.#scheduleBeat();
  }

  #noteUse(now) {
    if (this.#rttRead) this.#rttReadAt = now;
    this.#rttRead = false;
  }

  #ping() {
    this.#liveness.asked();
    this.#out.ping();
  }

  /**
   * Reports whether the heartbeat is left to the gateway, whose pings cost it less than answering ours.
   * @param {number} now
   */
  #idle(now) {
    return this.pingMs === undefined && Boolean(this.welcome) && this.heartbeat >= MIN_IDLE_HEARTBEAT &&
      !this.#liveness.isBusy && !this.#rttRead && now - this.#rttReadAt >= this.heartbeat;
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
    this.#pongedAt = this.#checkedAt = now;
    this.#out.ponged(echo);
    if (sample >= 0) {
      this.#rtt = this.#rtt === null || stale ? sample : this.#rtt * 0.7 + sample * 0.3;
      this.#liveness.answered(echo / 1000);
    }
    this.#noteUse(now);
    // In hidden pages, browsers throttle timers that are set by timers much more than those set by messages.
    if (!this.ended) this.#scheduleBeat();
  }
}
