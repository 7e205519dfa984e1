// What a page leaves to the next one of the inputs that are not durable. The room counts inputs per page, so the next
// cannot learn which have arrived. It sends those that cannot be applied twice, and reports the others.
import { hex, unhex } from './persist.js';

const MAX_BYTES = 256 << 10; // of payloads; the storage must keep room for the membership

/**
 * @typedef {object} Leftovers
 * @property {{payload: string, latest?: any, request?: boolean}[]} unsent inputs that are safe to send, in hexadecimal
 * @property {number} unconfirmed how many others the room has not acknowledged
 * @property {number} unsaved how many it has applied, and loses if it crashes
 * @property {number} epoch in which it has applied them
 */

/** @param {import('./inputs.js').Inputs} inputs @param {number} epoch @returns {Leftovers | undefined} undefined if there are none */
export function leftoversOf({ kept, sent, applied, givenUp }, epoch) {
  const all = kept.filter((input) => !input.leave), open = all.filter(({ n }) => n > applied);
  if (all.length === 0) return undefined;
  const safe = open.filter(({ n, latest }) => n > sent || latest !== undefined);
  const unsent = safe.reduce((sum, { payload }) => sum + payload.length, 0) <= MAX_BYTES ? safe : [];
  return {
    unsent: unsent.map(({ payload, latest, request }) => ({ payload: hex(payload), latest, request })),
    unconfirmed: open.length - unsent.length + Math.max(0, givenUp - applied),
    unsaved: all.filter(({ n, latest }) => n <= applied && latest === undefined).length,
    epoch,
  };
}

/** Returns stored leftovers, unless they are malformed. @param {any} stored @returns {Leftovers | undefined} */
export function checkLeftovers(stored) {
  try {
    for (const { payload } of stored.unsent) unhex(payload);
    return stored;
  } catch {
    return undefined;
  }
}

/** Queues the unsent inputs. @param {Leftovers} leftovers @param {import('./inputs.js').Inputs} inputs @param {number} at */
export function requeue({ unsent }, inputs, at) {
  for (const { payload, latest, request } of unsent) inputs.push(unhex(payload), { latest, request, at });
}

/** Returns how many inputs a room may lack that is now in an epoch. @param {Leftovers} leftovers @param {number} now */
export const inDoubt = ({ unconfirmed, unsaved, epoch }, now) => unconfirmed + (now === epoch ? 0 : unsaved);
