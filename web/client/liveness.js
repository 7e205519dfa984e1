const QUIET_MS = 500; // of silence after traffic, until a ping
const REPEAT_MS = 1_000; // from a pong to the next ping
const WAITING_MS = 3_200; // of silence until a ping, while no message is expected
const BURST_MS = 250; // messages within this time count as one
const STREAM_MS = 1_200; // the longest gap in a stream of messages
const JITTER_MS = 100; // by which the next gap may be longer
const MIN_PATIENCE_MS = 500;
const UNKNOWN_RTT_MS = 500;
const SAMPLES = 3; // slow round trips in succession that show a slow path
const LATE_MS = 100; // a timer that is this late shows that the page was busy
const LARGE = 8 << 10; // a smaller message passes in the time that any answer is given
const SLOWEST_RATE = 8; // bytes per millisecond: 64 kbit/s

/**
 * The connection that a Liveness watches.
 * @typedef {object} Watched
 * @property {() => boolean} matters whether the client would replace it
 * @property {() => boolean} isSeen whether a player is looking
 * @property {() => boolean} awaitsReply whether the gateway owes a response to something that the client has sent
 * @property {() => number} expected the size of a large message that may be on its way, or 0
 * @property {() => void} ping sends one, and calls asked
 * @property {() => void} changed is called when `doubted` has changed
 */

/**
 * Decides when a connection is in doubt: it has been asked for a sign of life, and has delivered nothing for a few round
 * trips since. Any message ends the doubt. "Connection states" in docs/reference/protocol.md has the rules.
 */
export class Liveness {
  doubted = false;
  /** @type {?number} the usual round trip */
  rtt;
  /** @type {number[]} the last round trips that did not overlap; without any, rtt is that of another path */
  #samples = [];
  #sampledAt = -Infinity;
  #heardAt;
  /** @type {?number} when the first ping since then was sent */
  #askedAt = null;
  /** @type {?number} when the page woke, until a ping from that time on is answered or overdue */
  #wokeAt = null;
  #pingAt = Infinity;
  #burstAt; // when the gateway's last burst of traffic began
  #gap = 0; // between its last two bursts
  #patientUntil = -Infinity; // silence needs no ping until then, unless a reply is awaited
  #large = { size: 0, at: -Infinity }; // the last large message, until a later ping is answered
  /** @type {any} */
  #timer = null;
  #timerAt = Infinity; // -Infinity while nothing may move the timer
  #env;
  #watched;

  /** @param {import('./deadline.js').Env} env @param {?number} rtt of the previous connection @param {Watched} watched */
  constructor(env, rtt, watched) {
    this.#env = env;
    this.rtt = rtt;
    this.#watched = watched;
    this.#heardAt = this.#burstAt = env.now();
  }

  /** Whether traffic arrives so often that no silence calls for a ping. */
  get isBusy() { return Math.max(this.#gap, this.#env.now() - this.#burstAt) < QUIET_MS; }

  /** Records a message from the gateway. @param {number} size @param {boolean} isTraffic false for heartbeats */
  heard(size, isTraffic) {
    const now = this.#heardAt = this.#env.now();
    this.#askedAt = null;
    this.#pingAt = now + REPEAT_MS;
    if (isTraffic) {
      this.traffic(size);
      this.#expectNext(now);
    } else if (now >= this.#patientUntil) {
      this.#patientUntil = now + WAITING_MS;
    }
    this.#setDoubted(false);
    this.#arm();
  }

  /** Expects the next message of a stream after the same gap as the last. @param {number} now */
  #expectNext(now) {
    if (now - this.#burstAt >= BURST_MS) [this.#gap, this.#burstAt] = [now - this.#burstAt, now];
    this.#patientUntil = now + (this.#gap <= STREAM_MS ? this.#gap + JITTER_MS : WAITING_MS);
  }

  /** Records a message in either direction that is not a heartbeat. @param {number} size */
  traffic(size) {
    const now = this.#env.now();
    this.#pingAt = Math.min(this.#pingAt, now + QUIET_MS);
    this.#patientUntil = Math.min(this.#patientUntil, now + QUIET_MS);
    if (size > LARGE) this.#large = { size, at: now };
    this.#arm();
  }

  /** Records a frame that the gateway answers immediately: a ping or a hello. */
  asked() {
    this.#askedAt ??= this.#env.now();
    this.#arm();
  }

  /** Records the answer to such a frame. @param {number} sentAt */
  answered(sentAt) {
    this.#measure(sentAt);
    if (this.#wokeAt !== null && Math.ceil(sentAt) >= Math.floor(this.#wokeAt)) this.#wokeAt = null;
    if (sentAt > this.#large.at) this.#large.size = 0;
    this.#arm();
  }

  /** @param {number} sentAt */
  #measure(sentAt) {
    const now = this.#env.now(), sample = now - sentAt;
    if (this.rtt === null || this.#samples.length === 0) this.rtt = sample;
    if (sample < this.rtt) this.rtt = (this.rtt + sample) / 2;
    if (sentAt < this.#sampledAt) return; // one outage delays all answers that are on their way
    this.#samples = [...this.#samples, sample].slice(-SAMPLES);
    this.#sampledAt = now;
    this.rtt = Math.max(this.rtt, Math.min(...this.#samples));
  }

  /** Allows the next ping little more than one round trip. Only its pong counts, because other messages may be old. */
  woke() {
    this.#wokeAt ??= this.#env.now();
    this.#arm();
  }

  stop() {
    this.#env.clearTimeout(this.#timer);
    this.#timerAt = -Infinity;
  }

  get #nextPing() {
    const mayWait = this.#patientUntil > this.#pingAt && !this.#watched.awaitsReply();
    return mayWait ? this.#patientUntil : this.#pingAt;
  }

  /** When to ping or, if a ping is unanswered, to doubt. */
  get #due() {
    const rtt = this.rtt ?? UNKNOWN_RTT_MS;
    if (this.doubted) return Infinity;
    if (this.#wokeAt !== null) return Math.max(this.#wokeAt, this.#heardAt) + Math.max(300, 1.5 * rtt);
    if (this.#askedAt === null) return this.#nextPing;
    // A WebSocket shows only whole messages, so a large one in transit looks like silence.
    const inTransit = Math.max(this.#large.size, this.#watched.expected()) / SLOWEST_RATE;
    return Math.max(this.#askedAt, this.#heardAt + QUIET_MS) + Math.max(MIN_PATIENCE_MS, 300 + 2 * rtt) + inTransit;
  }

  // Most messages only postpone what is due, and leave the timer alone.
  #arm() {
    const at = this.#due;
    if (at >= this.#timerAt || !this.#watched.matters()) return;
    this.#env.clearTimeout(this.#timer);
    this.#timerAt = at;
    this.#timer = this.#env.setTimeout(() => this.#expired(true), Math.max(0, Math.ceil(at - this.#env.now())));
  }

  /** @param {boolean} mayWait for messages that have arrived while the page was busy */
  #expired(mayWait) {
    const now = this.#env.now(), wasBusy = now - this.#timerAt > LATE_MS;
    this.#timerAt = Infinity;
    if (now < this.#due) this.#arm();
    else if (wasBusy && mayWait) this.#awaitMessages();
    else this.#act();
  }

  // The wait happens once, however late its own timer is, and whatever the page sends meanwhile.
  #awaitMessages() {
    this.#timerAt = -Infinity;
    this.#timer = this.#env.setTimeout(() => this.#expired(false), LATE_MS);
  }

  #act() {
    const isOverdue = this.#askedAt !== null || this.#wokeAt !== null;
    this.#askedAt = this.#wokeAt = null;
    this.#pingAt = Infinity;
    if (!this.#watched.matters()) return;
    if (isOverdue) this.#setDoubted(true);
    else if (this.#watched.isSeen()) this.#watched.ping();
  }

  /** @param {boolean} doubted */
  #setDoubted(doubted) {
    if (doubted === this.doubted) return;
    this.doubted = doubted;
    this.#watched.changed();
  }
}
