/** Exponential backoff with full jitter: each delay is random, up to a bound that doubles. */
export class Backoff {
  constructor({ base = 250, cap = 10_000, random = Math.random } = {}) {
    this.base = base;
    this.cap = cap;
    this.random = random;
    this.attempt = 0;
  }
  /** The next delay in milliseconds. */
  next() {
    const bound = Math.min(this.cap, this.base * 2 ** Math.min(this.attempt, 30));
    this.attempt += 1;
    return Math.floor(this.random() * bound);
  }
  /** Returns the server's retry delay with jitter or, if it gave none, the next delay. */
  after(retryMs) { return retryMs > 0 ? retryMs + Math.floor(this.random() * this.base) : this.next(); }
  reset() { this.attempt = 0; }
}
