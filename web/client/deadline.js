/**
 * Clock, timers and random numbers, which tests replace.
 * @typedef {object} Env
 * @property {() => number} now milliseconds, never decreasing
 * @property {() => number} random
 * @property {(fn: () => void, ms: number) => any} setTimeout
 * @property {(timer: any) => void} clearTimeout
 */

const LATE_MS = 1_000;
const NEVER_MS = 2 ** 31; // exceeds the maximum delay of a timer

/**
 * Calls fn after ms milliseconds. After a page was frozen, suspended or busy, its timers run before the messages that
 * arrived in the meantime. So a late timer waits briefly for those.
 * @param {Env} env @param {number} ms Infinity, or anything above 24 days, means never @param {() => void} fn
 * @returns {() => void} cancels it
 */
export function deadline(env, ms, fn) {
  if (!(ms < NEVER_MS)) return () => {};
  const due = env.now() + ms;
  let timer = env.setTimeout(() => {
    if (env.now() - due < LATE_MS) fn();
    else timer = env.setTimeout(fn, LATE_MS);
  }, ms);
  return () => env.clearTimeout(timer);
}
