import { Addresses } from './addresses.js';
import { SUBPROTOCOL } from './codec.js';
import { isFinalClose, LimpetError } from './codes.js';
import { Connection, noAnswerWithin } from './connection.js';
import { getGlobal } from './globals.js';
import { Probes } from './probes.js';
import { Rejections } from './rejections.js';
import { Schedule } from './schedule.js';

const HELLO_MS = 15_000; // until the welcome; then the next gateway is tried
const SEARCH_OPEN_MS = 10_000; // browsers open one socket per address at a time, so a late attempt holds up the next
const FAST_PATH_MS = 1_200; // three round trips of this length fit into an attempt that is not late
const WAKE_MS = 1_000; // a page gets several events for one change
const SHUTDOWN = 4000;
const SHUTTING_DOWN = 'the gateway is shutting down';

/** @typedef {import('./limpet.js').ConnectionEnd} End */

/**
 * The client for which a Connector works.
 * @typedef {object} Owner
 * @property {() => Promise<Uint8Array>} hello returns that frame, with fresh credentials
 * @property {() => boolean} isWaiting whether a room, a list, a watch or an HTTP call depends on the connection
 * @property {() => boolean} awaitsState whether a state of any size may be on its way
 * @property {() => boolean} awaitsReply whether a state, an ack or a response is outstanding
 * @property {() => void} opened the hello has been sent
 * @property {(welcome: any) => boolean} accepts a welcome, or else has ended the connection
 * @property {(welcome: any) => void} welcomed
 * @property {(frame: any) => void} frame
 * @property {() => void} doubted the connection has come into doubt, or out of it
 * @property {(end: End, wasOpen: boolean) => void} lost the connection has ended
 * @property {(event: End & {ms: number}) => void} waiting
 * @property {() => void} diagnosed more is known about why attempts fail
 * @property {(err: LimpetError) => void} rejected the client must close
 */

/**
 * Keeps a client connected, by "Connection states" in docs/reference/protocol.md. The invariants:
 *
 *  1. There is at most one connection, whose socket is open, one attempt and one late attempt, whose sockets are not.
 *  2. An attempt whose socket opens becomes the connection. All other sockets end first, so frames never use two.
 *  3. An attempt is running or scheduled exactly if the state is neither open nor closed. Only then may there be a late one.
 */
export class Connector {
  /** Whether the client has accepted the connection's welcome. */
  isWelcomed = false;
  /** @type {?Connection} */
  connection = null;
  attempts = 0;
  /** @type {?string} */
  lastFailure = null;
  rejections;
  /** @type {?{connection: ?Connection}} it has no connection while it waits for credentials */
  #attempt = null;
  /** @type {?Connection} an attempt that counts as failed, but may still open on a slow path */
  #late = null;
  #attemptURL = '';
  /** @type {any} the timer of the next attempt */
  #next = null;
  /** @type {any} */
  #goAwayTimer = null;
  #moving = false; // the time of a go away has come
  #closed = false;
  #greeted = false; // a hello has been sent since the last welcome
  #welcomedAt = 0;
  #refusedUntil = -Infinity; // by a gateway's retry delay
  #restartedAt = -Infinity; // by wake
  /** @type {?number} of the last connection */
  #rtt = null;
  #addresses;
  #probes;
  #schedule;
  #config;
  #env;
  #owner;

  /**
   * @param {{urls: string[], env: import('./deadline.js').Env, backoff: import('./backoff.js').Backoff, WebSocket: any,
   *   options: {helloMs?: number, pingMs?: number, backoff?: object}}} config
   * @param {Owner} owner
   */
  constructor(config, owner) {
    const { urls, env, backoff, options } = this.#config = config;
    this.#env = env;
    this.#owner = owner;
    this.#addresses = new Addresses(urls, env.random);
    this.rejections = new Rejections(urls, env);
    this.#probes = new Probes(env);
    this.#schedule = new Schedule(env, backoff, options.backoff !== undefined);
  }

  /** @returns {import('./limpet.js').ConnectionState} */
  get state() {
    if (this.#closed) return 'closed';
    if (!this.connection) return this.#attempt ? 'connecting' : 'waiting';
    if (this.#moving) return 'moving';
    return this.connection.doubted ? 'in doubt' : 'open';
  }

  /** The gateway of the connection, or else of the last attempt. @returns {string} */
  get url() { return this.connection?.url ?? this.#attemptURL; }

  /** Starts an attempt, in place of any other that is not late. */
  async dial() {
    this.#cancelAttempt();
    const attempt = this.#attempt = { connection: /** @type {?Connection} */ (null) };
    const url = this.#attemptURL = this.#addresses.next();
    this.attempts += 1;
    try {
      if (this.#probes.due(url) && !await this.#probes.answered(url)) throw new Error(this.rejections.why(url) ?? `no gateway answers at ${url}`);
      if (attempt !== this.#attempt) return;
      const hello = await this.#owner.hello();
      if (attempt === this.#attempt) attempt.connection = this.#open(url, hello);
    } catch (/** @type {any} */ err) {
      if (attempt !== this.#attempt) return;
      this.#retry({ why: String(err?.message ?? err), code: 1006, text: '' }, this.#schedule.delay('failed'));
      this.#owner.diagnosed();
    }
  }

  /** Ends the connection and any attempt, and connects again. @param {string} why */
  reconnect(why) {
    this.#cancelLate();
    if (this.connection) this.#cancelAttempt();
    (this.connection ?? this.#attempt?.connection)?.end(why);
  }

  /** Handles a sign that the network has changed: checks the connection, or starts the attempt anew. */
  wake() {
    if (this.state === 'closed' || this.#env.now() < this.#refusedUntil) return;
    if (this.connection && !this.connection.doubted) {
      this.connection.check();
      return;
    }
    const now = this.#env.now();
    const isFresh = this.#attempt && (!this.#attempt.connection || now - this.#restartedAt < WAKE_MS);
    this.#schedule.woke();
    if (isFresh) return;
    this.#restartedAt = now;
    this.#cancelLate();
    this.dial();
  }

  /** Moves to another gateway after ms milliseconds. @param {number} ms */
  goAway(ms) {
    this.#env.clearTimeout(this.#goAwayTimer);
    this.#goAwayTimer = this.#env.setTimeout(() => {
      this.#moving = true;
      this.#schedule.restarting();
      if (!this.#attempt) this.dial();
    }, ms);
  }

  close() {
    this.#closed = true;
    this.isWelcomed = false;
    this.#cancelAttempt();
    this.#cancelLate();
    this.#env.clearTimeout(this.#goAwayTimer);
    const { connection } = this;
    this.connection = null;
    connection?.end('closed');
  }

  #cancelAttempt() {
    const attempt = this.#attempt;
    this.#attempt = null;
    this.#env.clearTimeout(this.#next);
    attempt?.connection?.end('closed');
  }

  #cancelLate() {
    const late = this.#late;
    this.#late = null;
    late?.end('closed');
  }

  /** @param {string} url @param {Uint8Array} hello */
  #open(url, hello) {
    const { WebSocket, options: { helloMs, pingMs } } = this.#config;
    let socket;
    try {
      socket = new WebSocket(url, SUBPROTOCOL);
    } catch (/** @type {any} */ err) { // a retry would fail too
      this.rejections.refused(url, `${url}: ${err.message}`);
      throw err;
    }
    const rtt = this.connection?.usualRtt ?? this.#rtt;
    const lateMs = this.#schedule.lateMs();
    const connection = new Connection({
      url, socket, env: this.#env, pingMs, rtt, lateMs,
      openMs: helloMs ?? (this.#schedule.searching ? SEARCH_OPEN_MS : HELLO_MS),
      helloMs: helloMs ?? HELLO_MS,
      isNeeded: this.#owner.isWaiting,
      awaitsState: this.#owner.awaitsState,
      awaitsReply: this.#owner.awaitsReply,
      onLate: () => this.#attemptLate(connection, lateMs),
      onOpen: () => this.#opened(connection, hello),
      onWelcome: (/** @type {any} */ welcome) => this.#welcomed(connection, welcome),
      onFrame: this.#owner.frame,
      onDoubt: () => this.#doubtChanged(),
      onEnd: (/** @type {End} */ end) => this.#ended(connection, end),
    });
    return connection;
  }

  /** @param {Connection} connection @param {Uint8Array} hello */
  #opened(connection, hello) {
    if (connection === this.#late) {
      this.#cancelAttempt();
      this.#attempt = { connection };
      this.#late = null;
    }
    this.#cancelLate();
    if (this.state === 'moving') this.connection?.end(SHUTTING_DOWN, SHUTDOWN);
    else this.connection?.end('silent');
    if (connection.ended) return; // by one of the game's listeners
    this.#attempt = null;
    this.connection = connection;
    // If a second hello is slow too, the cause is the gateway, and a third would only start its work again.
    const isFirst = !this.#greeted;
    this.#greeted = true;
    if (isFirst && this.#config.options.helloMs === undefined) connection.expectWelcome();
    connection.greet(hello, isFirst && this.#schedule.searching);
    this.#owner.opened();
  }

  /** @param {Connection} connection @param {any} welcome */
  #welcomed(connection, welcome) {
    if (!this.#owner.accepts(welcome)) return;
    this.isWelcomed = true;
    this.#greeted = false;
    this.#welcomedAt = this.#env.now();
    this.#schedule.reached();
    this.rejections.admitted(connection.url);
    this.#probes.welcomed(connection.url);
    this.#addresses.reset();
    this.#owner.welcomed(welcome);
  }

  #doubtChanged() {
    if (this.state === 'moving') { // it is being replaced anyway
      this.#owner.doubted();
      return;
    }
    this.#cancelAttempt();
    this.#cancelLate();
    if (this.state === 'in doubt') {
      this.#next = this.#env.setTimeout(() => {
        this.#schedule.raced();
        this.dial();
      }, this.#schedule.doubted());
    } else this.#schedule.reached();
    this.#owner.doubted();
  }

  /** @param {Connection} connection @param {End} end */
  #ended(connection, end) {
    if (connection === this.#late) this.#late = null;
    const isAttempt = connection === this.#attempt?.connection;
    if (!isAttempt && connection !== this.connection) return;
    if (isFinalClose(end.code)) {
      const /** @type {any} */ told = connection.lastError;
      this.#owner.rejected(told?.code === end.code ? told : new LimpetError(end.code, end.text));
    } else if (isAttempt) this.#attemptFailed(connection, end);
    else this.#lost(connection, end);
  }

  /** Of two late attempts the older one stays, because it is the first to open on a slow path. @param {Connection} connection @param {number} ms */
  #attemptLate(connection, ms) {
    if (!this.#late) {
      this.#late = connection;
      this.#attempt = null;
    }
    if (this.#schedule.searching && getGlobal('origin')) this.#checkLate(this.#late);
    this.#attemptFailed({ url: connection.url, opened: false, timedOut: true }, { why: noAnswerWithin(ms), code: 1006, text: '' });
  }

  /**
   * Cancels a late attempt, which holds up the next in a browser, if an HTTP request shows that the path is not slow.
   * @param {Connection} late
   */
  async #checkLate(late) {
    const askedAt = this.#env.now();
    const isFast = await this.#probes.answered(late.url) && this.#env.now() - askedAt < FAST_PATH_MS;
    if (isFast && late === this.#late) this.#cancelLate();
  }

  /** @param {{url: string, opened: boolean, timedOut: boolean}} attempt @param {End} end */
  #attemptFailed({ url, opened, timedOut }, end) {
    const ms = this.#schedule.delay(timedOut ? 'timeout' : 'failed');
    if (opened) { // by a server that is not a gateway
      this.#retry(end, ms);
      return;
    }
    if (!(timedOut && this.#schedule.searching)) this.#probes.failed(url);
    this.#retry({ ...end, why: this.rejections.why(url) ?? end.why }, ms);
    this.rejections.diagnose(url).then(this.#owner.diagnosed);
  }

  /** @param {Connection} connection @param {End} end */
  #lost(connection, end) {
    const wasOpen = this.isWelcomed, wasMoving = this.state === 'moving';
    const /** @type {any} */ told = connection.lastError; // such as too many new guests
    if (told) end = { ...end, why: told.text };
    this.connection = null;
    this.isWelcomed = false;
    this.lastFailure = end.why;
    this.#moving = false;
    this.#rtt = connection.usualRtt;
    this.#env.clearTimeout(this.#goAwayTimer);
    if (wasOpen) this.#schedule.ended(this.#env.now() - connection.beganAt, connection.receivedAt - this.#welcomedAt);
    if (connection.welcome && end.code === SHUTDOWN) this.#schedule.restarting();
    this.#refusedUntil = this.#env.now() + (told?.retryMs ?? 0);
    if (told?.retryMs) {
      this.#cancelLate();
      this.#retry(end, this.#config.backoff.after(told.retryMs));
    } else if (!this.#attempt) this.#retry(end, wasMoving ? 0 : this.#schedule.delay(connection.welcome ? 'lost' : 'failed'));
    this.#owner.lost(end, wasOpen);
  }

  /** Schedules the next attempt. @param {End} end why one is needed @param {number} ms */
  #retry(end, ms) {
    this.#cancelAttempt();
    this.#next = this.#env.setTimeout(() => this.dial(), ms);
    if (this.connection) return;
    this.lastFailure = end.why;
    this.#owner.waiting({ ...end, ms });
  }
}
