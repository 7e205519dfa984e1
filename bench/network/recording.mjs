const SAMPLE_MS = 37; // no divisor of the tick

/** Returns the 99th percentile in seconds. @param {number[]} ms */
const p99 = (ms) => (ms.toSorted((a, b) => a - b)[Math.floor(ms.length * 0.99)] ?? 0) / 1000;

/** Records how fresh a player's state is, and how long her moves take to show. */
export class Recording {
  #states = 0;
  /** @type {number[]} */
  #ages = [];
  /** @type {number[]} */
  #delays = [];
  /** @type {Map<number, number>} when each move that has not shown yet was sent */
  #pending = new Map();

  /** @param {() => number} age returns the age of the state in milliseconds */
  constructor(age) { setInterval(() => this.#ages.push(age()), SAMPLE_MS); }

  /** @param {number} move */
  sent(move) { this.#pending.set(move, Date.now()); }

  /** Records a state. @param {number} lastMove */
  shown(lastMove) {
    this.#states++;
    for (const [move, sentAt] of this.#pending) {
      if (move > lastMove) break;
      this.#delays.push(Date.now() - sentAt);
      this.#pending.delete(move);
    }
  }

  summary() {
    // Without the pending moves, a player who is stuck would seem to have no delay.
    const waits = [...this.#pending.values()].map((sentAt) => Date.now() - sentAt);
    return { states: this.#states, ageP99: p99(this.#ages), delayP99: p99([...this.#delays, ...waits]) };
  }
}
