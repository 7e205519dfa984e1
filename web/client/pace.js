const SHARE = 0.9; // the fraction of the allowed rate that is used
const SLOWER_MS = 10_000; // time at half that rate after exceeding the rate limit
const COOLDOWN_MS = 1_000; // pause after the gateway has read the excess

/** A token bucket for frames or bytes, with a burst of one second. */
class TokenBucket {
  /** @param {number} rate per second */
  constructor(rate) { this.rate = this.left = rate; }

  /** @param {number} seconds */
  refill(seconds) { this.left = Math.min(this.rate, this.left + seconds * this.rate); }

  /** Returns how many seconds it takes until n can be sent. @param {number} n */
  delay(n) { return (Math.min(n, this.rate) - this.left) / this.rate; }

  /** Returns n as a fraction of what may be in transit. @param {number} n */
  part(n) { return n / (SHARE * this.rate); }
}

/**
 * Keeps a connection below its gateway's rate limit, which allows a burst of two seconds. After a stall, a network
 * delivers its backlog in a burst. So pings measure how much has arrived, and less than one second's worth is kept in
 * transit, because it may arrive together with the next second's. Times are in milliseconds.
 */
export class Pace {
  #frames = new TokenBucket(100); // until the welcome, as is the next
  #bytes = new TokenBucket(48 << 10);
  #sent = { frames: 0, bytes: 0 };
  /** @type {?{frames: number, bytes: number}} what had been sent before the last ping that was answered */
  #arrived = null;
  /** @type {?{echo: number, sent: {frames: number, bytes: number}}} an unanswered ping, and what was sent before it */
  #pendingPing = null;
  #pausedUntil = -Infinity;
  /** @type {?number} the echo of a ping whose pong ends the pause */
  #resumeEcho = null;
  #at;

  /** @param {number} now */
  constructor(now) { this.#at = now; }

  /** @param {{frameRate: number, byteRate: number}} welcome the gateway's limits per second; 0 if unknown */
  learn({ frameRate, byteRate }) {
    if (frameRate > 0) this.#frames = new TokenBucket(frameRate);
    if (byteRate > 0) this.#bytes = new TokenBucket(byteRate);
  }

  /** Returns how long a frame must wait, or 0 if it may be sent now. @param {number} now @param {number} size in bytes */
  wait(now, size) {
    this.#refill(now);
    if (now < this.#pausedUntil) return this.#pausedUntil - now;
    if (this.#resumeEcho !== null) return 1_000; // or until that pong
    if (this.#inTransit() > 0 && this.#inTransit(1, size) > 1) return 1_000; // or until the next pong
    return Math.max(0, Math.ceil(Math.max(this.#frames.delay(1), this.#bytes.delay(size)) / this.#share(now) * 1_000));
  }

  /** Describes the limit for which a frame waits, or returns '' if it waits for the network. @param {number} size in bytes */
  exceeded(size) {
    const spent = (/** @type {TokenBucket} */ bucket, /** @type {number} */ n) => bucket.delay(n) > -0.5; // half of the burst
    if (spent(this.#frames, 1)) return `${this.#frames.rate} messages per second`;
    return spent(this.#bytes, size) ? `${this.#bytes.rate} bytes per second` : '';
  }

  /**
   * Counts a frame that is sent now, whether it has waited or not.
   * @param {number} now @param {number} size in bytes
   */
  spend(now, size) {
    this.#refill(now);
    this.#frames.left -= 1;
    this.#bytes.left -= size;
    this.#sent = { frames: this.#sent.frames + 1, bytes: this.#sent.bytes + size };
  }

  /** True while the gateway is still reading what has exceeded its limit, so that pongs are late. */
  get isBehind() { return this.#resumeEcho !== null; }

  /** True when it is time for a ping, to learn how much has arrived. */
  get needsPing() { return !this.#pendingPing && this.#inTransit() > 0.5; }

  /** @param {number} echo of a ping that is sent now */
  pinged(echo) { this.#pendingPing ??= { echo, sent: this.#sent }; }

  /** @param {number} now @param {number} echo of a ping that was answered, so everything sent before it has arrived */
  ponged(now, echo) {
    if (this.#resumeEcho === echo) this.pause(now, COOLDOWN_MS, null);
    if (this.#pendingPing?.echo !== echo) return;
    this.#arrived = this.#pendingPing.sent;
    this.#pendingPing = null;
  }

  /**
   * Pauses after the gateway has reported a rate limit, for at least ms milliseconds and until it has read the excess.
   * Then continues at a lower rate for a while.
   * @param {number} now @param {number} ms @param {?number} echo of a ping that is sent now
   */
  pause(now, ms, echo) {
    this.#pausedUntil = Math.max(this.#pausedUntil, now + ms);
    this.#resumeEcho = this.#arrived && echo;
    this.#frames.left = this.#bytes.left = 0;
  }

  /** @param {number} now */
  #share(now) { return now < this.#pausedUntil + SLOWER_MS ? SHARE / 2 : SHARE; }

  /** @param {number} now */
  #refill(now) {
    const seconds = Math.max(0, now - Math.max(this.#at, this.#pausedUntil)) / 1_000 * this.#share(now);
    this.#at = now;
    this.#frames.refill(seconds);
    this.#bytes.refill(seconds);
  }

  /** The fraction of the transit limit that would be in use with this much more; 0 before the first pong. */
  #inTransit(frames = 0, bytes = 0) {
    if (!this.#arrived) return 0;
    return Math.max(this.#frames.part(this.#sent.frames - this.#arrived.frames + frames), this.#bytes.part(this.#sent.bytes - this.#arrived.bytes + bytes));
  }
}
