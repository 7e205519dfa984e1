import { encode, toBytes } from './codec.js';
import { newInstance } from './globals.js';

const MAX_SETTINGS = 64 << 10;
const PART = 16_000; // bytes of settings in a frame

/** The settings of a room that the client creates. By its ID, the server recognizes a creation that is sent again. */
export class Creation {
  #id = newInstance();
  #settings;

  /** @param {unknown} settings */
  constructor(settings) {
    this.#settings = toBytes(settings);
    if (this.#settings.length > MAX_SETTINGS) throw new RangeError(`settings of ${this.#settings.length} bytes: want at most ${MAX_SETTINGS}`);
  }

  /** Returns the frames that precede the join. @param {number} ref @param {string} name @returns {Uint8Array[]} */
  frames(ref, name) {
    const length = Math.max(1, Math.ceil(this.#settings.length / PART));
    return Array.from({ length }, (_, i) => encode.settings({ ref, id: this.#id, name, part: this.#settings.subarray(i * PART, (i + 1) * PART) }));
  }
}
