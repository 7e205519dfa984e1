// How a row's numbers move from one state to the next: linearly, wrapping around a range, or by a jump.

const ANGLES = new Map([['radians', 2 * Math.PI], ['degrees', 360]]);

// If the game declares no teleports, a step is a jump if it is this many times faster than usual.
const JUMP = 5;
const JUMP_BACK = 2.5; // against the direction of the last step, as at the edge of a world that wraps
const JUMP_ALONG = 1.5; // while another number of the row jumps
const HALF_LIFE_MS = 30_000; // of movement, for a speed that is no longer reached

/**
 * @typedef {object} Kind what rows of one type have in common
 * @property {string[][]} fieldPaths to the interpolated numbers
 * @property {{speed: number, at: number}[]} usual each number's top speed over two consecutive steps, and when it last moved
 */
/** @typedef {{min?: number, size: number}} Range without min, an angle: any multiple of its size may be added */

/** @param {string} name @param {any} wrap @returns {Range} */
function rangeOf(name, wrap) {
  const turn = ANGLES.get(wrap);
  if (turn) return { size: turn };
  if (Array.isArray(wrap) && wrap.every(Number.isFinite) && wrap[0] < wrap[1]) return { min: wrap[0], size: wrap[1] - wrap[0] };
  throw new TypeError(`smooth: wrap.${name}: want 'radians', 'degrees' or [min, max], not ${JSON.stringify(wrap)}`);
}

/** The motion of one row. */
export class Motion {
  /** @type {Range[]} by number */
  #ranges = [];
  /** @type {string | false | undefined} the field that changes with a teleport; undefined if the game declares none */
  #teleport;
  /** @type {unknown} that field's last value */
  #count;
  /** @type {number[]} each number's speed in its last step */
  #last = [];
  #lastAt = -Infinity;
  #kind;

  /** @param {Kind} kind */
  constructor(kind) { this.#kind = kind; }

  /** Validates and applies the game's options. @param {import('./limpet.js').SmoothOptions} options @param {any} row */
  declare(options, row) {
    const { wrap = {}, teleport, ...others } = options, names = this.#kind.fieldPaths.map((fieldPath) => fieldPath.join('.'));
    for (const name in others) throw new TypeError(`smooth: unknown option ${name}: want wrap or teleport`);
    /** @type {Range[]} */
    const ranges = [];
    for (const name in wrap) {
      if (!names.includes(name)) throw new TypeError(`smooth: wrap.${name}: want a field that is tagged smooth (${names.join(', ') || 'the row has none'})`);
      ranges[names.indexOf(name)] = rangeOf(name, wrap[name]);
    }
    if (teleport !== undefined && teleport !== false && (!(teleport in row) || row[teleport] && typeof row[teleport] === 'object')) {
      throw new TypeError(`smooth: teleport: want false, or a number, text or bool of the row, not ${teleport}`);
    }
    if (teleport && teleport !== this.#teleport) this.#count = row[teleport];
    this.#ranges = ranges;
    this.#teleport = teleport;
  }

  /**
   * Returns the shortest distance between two values of number i, or 0 if it is not finite.
   * @param {number} i @param {number} from @param {number} to
   */
  distance(i, from, to) {
    const d = to - from, size = this.#ranges[i]?.size;
    if (!Number.isFinite(d)) return 0;
    return size ? d - size * Math.round(d / size) : d;
  }

  /** Adds a distance to a value of number i, within its range. @param {number} i @param {number} x @param {number} distance */
  add(i, x, distance) {
    const range = this.#ranges[i], sum = x + distance;
    return distance && range?.min !== undefined ? sum - range.size * Math.floor((sum - range.min) / range.size) : sum;
  }

  /**
   * Reports which numbers jump when the row changes.
   * @param {any} row @param {number[]} was @param {number[]} is @param {number} ms that the change took
   * @param {number} [now] given if it is a step of the row's movement, and not a correction
   */
  jumps(row, was, is, ms, now) {
    const speeds = is.map((x, i) => this.distance(i, was[i], x) / ms);
    const jumps = this.#teleport === undefined ? this.#guess(speeds, now !== undefined && now - this.#lastAt < 2.5 * ms) : is.map(() => false);
    if (this.#teleport && !Object.is(this.#count, this.#count = row[this.#teleport])) jumps.fill(true);
    if (now !== undefined) this.#learn(speeds, jumps, now);
    return jumps.map((jump, i) => jump || !Number.isFinite(is[i] - was[i]) && !Object.is(is[i], was[i]));
  }

  /** @param {number[]} speeds @param {boolean} moving whether this step follows the last one without a pause */
  #guess(speeds, moving) {
    const last = this.#last;
    const ratios = speeds.map((v, i) => { // NaN until a usual speed is known
      const continues = moving && v / last[i] > 0 && v / last[i] < 2;
      return v === 0 || continues ? 0 : Math.abs(v / (this.#kind.usual[i]?.speed ?? last[i]));
    });
    const isAngle = (/** @type {number} */ i) => this.#ranges[i] && this.#ranges[i].min === undefined;
    const jumps = ratios.some((ratio, i) => !isAngle(i) && ratio > (speeds[i] * last[i] < 0 ? JUMP_BACK : JUMP));
    return ratios.map((ratio) => jumps && !(ratio <= JUMP_ALONG));
  }

  /**
   * Updates the usual speeds. Jumps and isolated fast steps never raise them.
   * @param {number[]} speeds @param {boolean[]} jumps @param {number} now
   */
  #learn(speeds, jumps, now) {
    speeds.forEach((v, i) => {
      if (v === 0) return;
      const last = this.#last[i];
      this.#last[i] = v;
      this.#lastAt = now;
      if (jumps[i] || last === undefined) return;
      const usual = this.#kind.usual[i] ??= { speed: 0, at: now };
      usual.speed = Math.max(usual.speed * 0.5 ** (Math.min(now - usual.at, 100) / HALF_LIFE_MS), Math.min(Math.abs(v), Math.abs(last)));
      usual.at = now;
    });
  }
}
