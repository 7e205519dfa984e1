import { attempt } from './emitter.js';
import { fieldsOf } from './shared-state.js';
import { Track, kindOf, numbersOf } from './smooth.js';
import { snapshot } from './snapshot.js';

const APPLIED = 2; // a field's mark
const MAX_PREDICTED = 1024;

/** Predicts a row by applying the inputs that the room's state does not include yet. */
export class Prediction {
  /** @type {{n: number, input: any}[]} */
  #kept = [];
  /** @type {any} the row with all inputs */
  #predicted;
  /** @type {Track | undefined} */
  #track;
  #transferred = false; // the next state is another room's
  #began = 0; // when the last step was due
  #sent = 0; // when it was sent
  #interval = 50; // ms between steps
  #find;
  #step;
  /** @type {any} the row, if it exists */
  row;

  /** @param {() => any} find returns the row @param {(row: any, input: any) => void} step */
  constructor(find, step) { this.#find = find; this.#step = step; }

  /** Discards all steps, because input numbers restart at 1. The row is drawn unchanged until the next state. */
  restart() { this.#kept = []; this.#transferred = true; }

  /** Applies an input that was just sent. @param {number} n @param {any} input @param {number} now */
  sent(n, input, now) {
    if (this.#kept.some((k) => k.n === n)) this.#kept = this.#kept.filter((k) => k.n !== n); // it replaces that one
    if (this.#kept.push({ n, input }) > MAX_PREDICTED) this.#kept.shift();
    const track = this.#track;
    if (!track) return;
    attempt(() => this.#step(this.#predicted, input));
    const was = track.drawn(now, now), late = now - this.#began - this.#interval, off = now - this.#sent - this.#interval;
    // Steps happen at frame boundaries, slightly after they are due. This smooths out the jitter.
    const at = this.#began = late > 0 && late < this.#interval ? now - late * 0.98 : now;
    this.#sent = now;
    const from = track.path[track.path.length - 1].has, has = numbersOf(this.#predicted, track.kind);
    if (Math.abs(off) < 0.9 * this.#interval) this.#interval += off / 50;
    const jumps = track.motion.jumps(this.#predicted, from, has, this.#interval, now);
    track.path = [{ at, has: from.map((x, i) => (jumps[i] ? has[i] : x)) }, { at: at + this.#interval, has }];
    if (late < -this.#interval / 2) track.blend(was, now, now, jumps); // several steps in one frame
  }

  /**
   * Reconciles with a new state: replays the inputs that it does not include.
   * @param {number} durable the last input that survives a restore
   * @param {number} now
   */
  take(durable, now) {
    const row = this.#find();
    if (row !== this.row || this.#transferred) this.#track = undefined;
    this.#transferred = false;
    this.row = row;
    if (!row) return;
    const field = fieldsOf(row).find((f) => f.marks & APPLIED);
    if (!field) throw new TypeError('predict: the row has no field of type rooms.Applied');
    const applied = row[field.name];
    this.#kept = this.#kept.filter(({ n }) => n > applied || n > durable);
    this.#predicted = snapshot(row);
    for (const { n, input } of this.#kept) if (n > applied) attempt(() => this.#step(this.#predicted, input));
    this.#correct(numbersOf(this.#predicted, kindOf(row)), now);
  }

  /** @param {number[]} has @param {number} now */
  #correct(has, now) {
    const track = this.#track;
    if (!track?.fits(this.row)) {
      this.#track = new Track(kindOf(this.row), [{ at: now, has }]);
      return;
    }
    const was = track.drawn(now, now), last = track.path[track.path.length - 1];
    const { motion } = track, jumps = motion.jumps(this.#predicted, last.has, has, 4 * this.#interval);
    const shift = (/** @type {number} */ x, /** @type {number} */ i) => (jumps[i] ? has[i] : motion.add(i, x, motion.distance(i, last.has[i], has[i])));
    track.path = track.path.map((p) => ({ at: p.at, has: p === last ? has : p.has.map(shift) }));
    track.blend(was, now, now, jumps);
  }

  /** Returns the row as it should be drawn now. @param {number} now @param {import('./limpet.js').SmoothOptions} [options] */
  view(now, options) {
    if (options) this.#track?.motion.declare(options, this.#predicted);
    return this.#track?.show(this.#predicted, now, now);
  }
}
