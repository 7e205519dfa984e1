const MAX_COUNT = 1024;
const MAX_BYTES = 1 << 20; // beyond it messages are dropped, and the room gets a gap
const MAX_SYNC = 12 << 20; // bytes, with SYNC_COST for each event: more than a room's Sync may have
const SYNC_COST = 64;
const BREAKS = new Set(['gap', 'rewound']); // they make the messages before them useless

/** @typedef {{event: string, value: any}} Event */

/**
 * Buffers a room's events, in order, until they can be delivered. A page may add its listeners one render after its
 * join, and must not miss what arrived in between. Only the newest latest value of each key is kept. On overflow, all
 * messages are dropped.
 */
export class EventBuffer {
  /** @type {Event[]} */
  #events = [];
  #taken = 0; // of #events, by next
  #bytes = 0;
  /** True while a room's Sync may arrive and is about to be read. The limit is then higher. */
  syncs = false;
  /** True once messages were dropped. */
  lost = false;

  get size() { return this.#events.length - this.#taken; }

  /** The buffered bytes, counted as for a Sync. */
  get cost() { return this.#bytes + this.size * SYNC_COST; }

  /** The first buffered message. */
  get first() { return this.#events.find((e) => e.event === 'message')?.value; }

  /** Reports whether an event is worth keeping for a later listener. @param {string} event @param {any} value */
  waits(event, value) {
    if (event === 'error') return value.reason === 'bad_state' || value.reason === 'too_big'; // they explain what the page lacks
    if (event === 'failed') return value.n === 0; // it concerns the previous page, and precedes every listener
    if (BREAKS.has(event)) return this.first !== undefined;
    return event === 'left' || event === 'mismatch' || event === 'latest' || event === 'message' && !this.lost;
  }

  /** Removes and returns the oldest event. */
  next() {
    const e = this.#events.at(this.#taken++); // shifting a long array would copy it each time
    this.#bytes -= size(e?.value);
    if (this.size <= 0) {
      this.#events = [];
      this.#taken = 0;
    }
    return e;
  }

  /** @param {string} event @param {any} value */
  add(event, value) {
    if (this.#taken > 0) this.#events.splice(0, this.#taken);
    this.#taken = 0;
    if (event === 'latest') this.#keep((e) => e.event !== 'latest' || e.value.key !== value.key);
    if (event === 'mismatch') this.#keep((e) => e.event !== 'mismatch');
    if (event === 'error') this.#keep((e) => e.event !== 'error' || e.value.message !== value.message);
    this.#events.push({ event, value });
    this.#bytes += size(value);
    if (!this.#full) return;
    this.lost ||= this.first !== undefined;
    this.#keep((e) => e.event !== 'message' && !BREAKS.has(e.event));
    while (this.#full) this.#bytes -= size(this.#events.shift()?.value);
  }

  /**
   * Delivers the events that have a listener now, in order, and drops those not worth keeping.
   * @param {(event: string) => boolean} listens
   * @param {(event: string, value: any) => void} deliver
   */
  release(listens, deliver) {
    const events = this.#events;
    this.#events = [];
    const unheard = events.filter(({ event, value }) => {
      if (!listens(event)) return true; // checked each time: some listen only once
      deliver(event, value);
      return false;
    });
    this.#events.unshift(...unheard);
    this.#keep((e) => this.waits(e.event, e.value));
  }

  get #full() {
    if (this.syncs) return this.cost > MAX_SYNC;
    return this.size > MAX_COUNT || this.#bytes > MAX_BYTES;
  }

  /** @param {(e: Event) => boolean} stays */
  #keep(stays) {
    this.#events = this.#events.filter(stays);
    this.#bytes = this.#events.reduce((n, e) => n + size(e.value), 0);
  }
}

/** @param {any} value */
const size = (value) => value?.bytes?.length ?? 0;
