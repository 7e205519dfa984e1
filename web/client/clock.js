const FADE_MS = 1_000;
const JUMP_MS = 500; // a larger difference is a clock change, not network delay

/** Estimates a room's clock from the versions of its states, which are timestamps. */
export class RoomClock {
  #offset = NaN; // of the local time from the room's
  #error = 0; // of the previous estimate; it fades out
  #since = 0;

  /** Records a version that has just arrived. The least delayed ones weigh most. @param {number} version @param {number} now */
  observe(version, now) {
    const was = this.at(now), late = now - version - this.#offset;
    if (Math.abs(late) < JUMP_MS) this.#offset += late * (late < 0 ? 0.25 : 0.02);
    else this.#offset = now - version;
    const error = was - (now - this.#offset);
    this.#error = Math.abs(error) < JUMP_MS ? error : 0;
    this.#since = now;
  }

  /** The room's time; NaN before the first version. @param {number} now */
  at(now) { return now - this.#offset + this.#error * Math.max(0, 1 - (now - this.#since) / FADE_MS); }
}
