const STABLE_MS = 10_000; // a connection of this age resets the backoff
const USEFUL_MS = 1_000; // one of this age ends the long delays
const LATE_MS = 5_000; // until an attempt is late; grows with each one
const SEARCH_LATE_MS = 3_800; // TCP sends its third SYN after 3 s at the latest, and a handshake follows
const SEARCH_MS = 50_000; // by default, a seat is held for two heartbeats and the grace period
const SEARCH_DELAY_MS = 2_000;
const RESTART_MS = 3_000; // for which the only gateway may refuse connections while it restarts
const RESTART_DELAY_MS = 150;
const FREE_RACES = 2;
const RACE_DELAY_MS = 500, MAX_RACE_DELAY_MS = 8_000;
const FORGET_RACE_MS = 10_000;

/**
 * Says when a client makes its next attempt to connect, and when that is late. It backs off,
 * except for a while after two events:
 *
 *  - The network has gone silent or has changed. The client then searches for a path with frequent attempts, because TCP
 *    waits longer and longer between its own.
 *  - The gateway has announced a restart.
 */
export class Schedule {
  /** @type {?number} null if the path is not suspected */
  #searchBegan = null;
  #restartBegan = -Infinity;
  #races = 0; // second connections, less one for each FORGET_RACE_MS before #racedAt
  #racedAt = 0;
  #env;
  #backoff;
  #fixed;

  /**
   * @param {import('./deadline.js').Env} env @param {import('./backoff.js').Backoff} backoff
   * @param {boolean} fixed the game has chosen the backoff, so no delay is shortened
   */
  constructor(env, backoff, fixed) {
    this.#env = env;
    this.#backoff = backoff;
    this.#fixed = fixed;
  }

  get searching() { return this.#searchBegan !== null && this.#env.now() - this.#searchBegan < SEARCH_MS; }

  /** Records that a connection is in doubt, and returns the delay of the second one. It grows if that happens often. */
  doubted() {
    this.#searchBegan ??= this.#env.now();
    const excess = Math.ceil(this.#recentRaces) - FREE_RACES;
    return excess < 0 ? 0 : Math.min(MAX_RACE_DELAY_MS, RACE_DELAY_MS * 2 ** excess) * (1 + this.#env.random() / 4);
  }

  /** Records that a doubt has lasted long enough for a second connection. */
  raced() {
    this.#races = this.#recentRaces + 1;
    this.#racedAt = this.#env.now();
  }

  get #recentRaces() { return Math.max(0, this.#races - (this.#env.now() - this.#racedAt) / FORGET_RACE_MS); }

  /** Records that the network may have changed. */
  woke() { this.#searchBegan = this.#env.now(); }

  /** Records that a gateway has answered. */
  reached() { this.#searchBegan = null; }

  /** Records that the gateway is shutting down. */
  restarting() { this.#restartBegan = this.#env.now(); }

  /**
   * Records the end of a connection that was welcomed.
   * @param {number} ageMs since its attempt began @param {number} deliveredMs from its welcome to its last message
   */
  ended(ageMs, deliveredMs) {
    if (ageMs >= STABLE_MS) this.#backoff.reset();
    // One step remains, so that its jitter spreads the clients of a gateway that keeps closing them all.
    if (ageMs >= USEFUL_MS) this.#backoff.attempt = Math.min(this.#backoff.attempt, 1);
    if (deliveredMs >= USEFUL_MS) this.#races = 0;
  }

  /** Returns the time after which an attempt that starts now is late. */
  lateMs() { return this.searching ? SEARCH_LATE_MS + Math.round(200 * this.#env.random()) : LATE_MS * (1 + this.#backoff.attempt); }

  /**
   * Returns the delay of the next attempt.
   * @param {'lost' | 'timeout' | 'failed'} outcome of the last one: a connection that has ended, no answer, or an error
   */
  delay(outcome) {
    if (this.#fixed) return this.#backoff.next();
    if (outcome === 'timeout' && this.searching) return 0;
    const restarting = this.#env.now() - this.#restartBegan < RESTART_MS;
    if (outcome === 'failed' && restarting) return Math.floor(RESTART_DELAY_MS * (1 + this.#env.random()));
    const isFirst = this.#backoff.attempt === 0, ms = this.#backoff.next();
    if (outcome === 'lost' && isFirst) return 0;
    return this.searching ? ms % SEARCH_DELAY_MS : ms;
  }
}
