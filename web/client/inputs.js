import { Requests } from './requests.js';

const HEAD = 13; // bytes of an input's frame before its payload
export const VIEW_BYTES = 9; // added by a view time
const MAX_AGES = 512; // inputs in an ages frame
const MAX_HISTORY = 120, MAX_HISTORY_BYTES = 32 << 10; // of a buffer that still keeps replaced inputs

/** @param {{payload: Uint8Array, view?: number}} input */
const sizeOf = ({ payload, view }) => HEAD + payload.length + (view ? VIEW_BYTES : 0);

/**
 * The inputs of one membership, numbered from 1 and buffered until they are durable. It is the only queue between
 * client and room. Beyond its limits the oldest are dropped. If the room expects a dropped input, it gets a skip frame.
 */
export class Inputs {
  // By default it holds an input per pointer event through a failover: 17 s at 240 Hz.
  constructor({ maxCount = 4096, maxBytes = 1 << 20 } = {}) {
    this.maxCount = maxCount;
    this.maxBytes = maxBytes;
    this.kept = []; // {n, payload, at} in order, some with latest, request or view; at the end one may have leave
    this.requests = new Requests();
    this.bytes = 0;
    this.next = 1; // number of the next input
    this.cursor = 1; // number of the next input to send
    this.sent = 0; // the highest number that has been sent
    this.givenUp = 0; // the highest number that was dropped because the buffer was full
    this.applied = 0;
    this.durable = 0;
    /** @type {?{ticks: boolean}} set if the room keeps the times of inputs */
    this.timing = null;
  }

  /** The number of the last input. */
  get last() { return this.next - 1; }

  /** Whether an ack or an answer is outstanding. */
  get waits() { return this.applied < this.last || this.requests.size > 0; }

  /**
   * Buffers a payload, and returns its number. An input with a key in latest replaces the previous one with that key,
   * unless an input without a key came between them, which must see the earlier value.
   */
  push(payload, { latest, request, view, at, offline } = {}) {
    let i = latest === undefined ? -1 : this.kept.length - 1;
    while (i >= 0 && this.kept[i].latest !== latest) i = this.kept[i].latest === undefined ? -1 : i - 1;
    const old = i >= 0 && !this.#keepsReplaced(this.kept[i].n, offline) ? this.kept[i] : undefined;
    if (old?.n > this.sent) { // it was never sent, so its number can be reused
      this.bytes += payload.length - old.payload.length;
      Object.assign(old, { payload, view, at });
      return old.n;
    }
    if (old) this.drop(i);
    return this.#keep({ n: this.next, payload, latest, request, view, at });
  }

  /**
   * Reports whether input n stays although a newer one has its key, because ticks have acted on it or would have. One
   * that only waits for the rate limit is always replaced.
   * @param {number} n @param {boolean} offline
   */
  #keepsReplaced(n, offline) {
    if (!this.timing?.ticks) return false;
    const hasSpace = this.kept.length < Math.min(MAX_HISTORY, this.maxCount / 2) && this.bytes < Math.min(MAX_HISTORY_BYTES, this.maxBytes / 2);
    return hasSpace && (n <= this.sent || offline);
  }

  /** Returns how old the inputs are that the room has not applied. @param {number} now */
  ages(now) {
    return this.kept.filter(({ n }) => n > this.applied).slice(0, MAX_AGES).map(({ n, at }) => ({ n, ms: now - at }));
  }

  /** Queues a leave after all inputs. */
  pushLeave(at) { return this.#keep({ n: this.next, payload: new Uint8Array(0), leave: true, at }); }

  #keep(entry) {
    this.kept.push(entry);
    this.bytes += entry.payload.length;
    this.next += 1;
    while (this.kept.length > 1 && (this.kept.length > this.maxCount || this.bytes > this.maxBytes)) {
      this.givenUp = this.kept[0].n;
      this.drop(0);
    }
    return entry.n;
  }

  /** Removes the input at index i of the buffer. */
  drop(i) { this.bytes -= this.kept.splice(i, 1)[0].payload.length; }

  /** Applies an ack. Neither counter decreases within an epoch. */
  acknowledge(applied, durable) {
    this.applied = Math.max(this.applied, applied);
    this.#settle(durable);
  }

  /** Applies the counters of the room's host. After a restore they may be lower than before. */
  attach(applied, durable) {
    this.applied = applied;
    this.durable = durable;
    this.#settle(durable);
    if (applied >= this.next) this.#adopt(applied + 1);
    this.rewind(applied + 1);
  }

  // Continues after the inputs that an earlier page sent under the same instance ID.
  #adopt(next) {
    this.kept = [];
    this.bytes = 0;
    this.next = next;
  }

  #settle(durable) {
    this.durable = Math.max(this.durable, durable);
    while (this.kept.length > 0 && this.kept[0].n <= durable && !this.kept[0].leave) this.drop(0);
  }

  /** Resends from number n, and requests the responses to earlier requests again. */
  rewind(n) {
    if (n < 1 || n > this.next) return;
    this.cursor = n;
    this.requests.ask(n);
  }

  // The index of the next input to send or, if that was dropped, of the first one after it.
  get #at() {
    let i = this.kept.length;
    while (i > 0 && this.kept[i - 1].n >= this.cursor) i -= 1;
    return i;
  }

  /** The size in bytes of the next frame to send; 0 if there is none. */
  get due() {
    if (this.requests.again.length > 0) return sizeOf(this.requests.again[0]);
    if (this.cursor >= this.next) return 0;
    const input = this.kept[this.#at];
    return input?.n === this.cursor ? sizeOf(input) : 2 * HEAD;
  }

  /**
   * Returns what to send next, {skip: [from, to]}, {input} or null, and counts it as sent.
   */
  take() {
    const again = this.requests.again.shift();
    if (again) return { input: { ...again, request: true } };
    if (this.cursor >= this.next) return null;
    const input = this.kept[this.#at], to = (input?.n ?? this.next) - 1;
    if (this.cursor <= to) {
      const skip = [this.cursor, to];
      this.cursor = to + 1;
      return { skip };
    }
    this.cursor += 1;
    this.sent = Math.max(this.sent, input.n);
    return { input };
  }
}
