// Chooses the key under which a membership is stored for a reload. All clients and frames of a tab share its
// sessionStorage, and none may resume a membership that another is still playing. Neither may a copy of the tab, which
// inherits the storage. So an entry is marked as playing until its page is hidden or its client is closed.
import { isSameJoin } from './choice.js';
import { getGlobal } from './globals.js';
import { memo } from './persist.js';

/** The keys in sessionStorage that this page's memberships use. @type {WeakMap<Storage, Set<string>>} */
const inUse = new WeakMap();

/** @param {any} window */
function isSameOrigin(window) {
  try { return window.origin === getGlobal('origin'); } catch { return false; }
}

/** Returns the start of this page's keys. Frames that share the storage with a parent or a sibling are numbered. */
function keyPrefix() {
  const parent = getGlobal('parent');
  const siblings = Array.from({ length: parent?.length ?? 0 }, (_, i) => parent[i]);
  const place = [parent, ...siblings].filter(isSameOrigin).indexOf(getGlobal('self'));
  return place > 0 ? `limpet@${place}:` : 'limpet:';
}

/** Reports whether an entry's page may still be open. A discarded tab gets no pagehide. @param {{playing?: boolean}} saved */
const isPlaying = (saved) => Boolean(saved.playing) && !getGlobal('document')?.wasDiscarded;

/**
 * What a join asks for.
 * @typedef {{kind: string, name: string, spectates: boolean, filter: string, choice: import('./choice.js').Choice}} Wish
 */

/**
 * A stored membership that no open page uses. If it belongs to another join than the one that has found it, it must be left.
 * @typedef {?{saved: any, isSame: boolean}} Found
 */

/**
 * Returns the memo of a join in the application's own storage, which has one key for each kind and name.
 * @param {Storage} storage @param {Wish} wish @param {string[]} names of the cluster @param {(problem: string) => void} warn
 */
export function ownMemo(storage, { kind, name, spectates, choice }, names, warn) {
  const own = memo(storage, `limpet:${kind}/${name}${spectates ? ':spectate' : ''}`, names, warn);
  /** @returns {Found} */
  function find() {
    const saved = own.load();
    return saved && { saved, isSame: isSameJoin(saved, choice) };
  }
  return { ...own, find, setPlaying() {}, hold() {}, release() {} };
}

/**
 * Returns the memo of a join in sessionStorage. Equal joins of one page are numbered in the order in which they are made.
 * Its key is taken from hold to release.
 * @param {Storage} storage @param {Wish} wish @param {string[]} names of the cluster @param {(problem: string) => void} warn
 */
export function tabMemo(storage, { kind, name, spectates, filter, choice }, names, warn) {
  const used = inUse.get(storage) ?? new Set(), prefix = keyPrefix();
  inUse.set(storage, used);
  const first = `${prefix}${kind}/${name}${spectates ? ':spectate' : ''}${filter}`;
  let key = first;
  for (let n = 2; used.has(key); n++) key = `${first}#${n}`;
  const own = memo(storage, key, names, warn);
  let playing = false;

  /** @param {boolean} is */
  function setPlaying(is) {
    playing = is;
    own.amend({ playing });
  }

  // The join may have had another number, or name the room to which matchmaking or a transfer has led.
  function* others() {
    const isFree = (/** @type {string} */ other) => other.startsWith(prefix) && other !== key && !used.has(other) && other.includes(':spectate') === spectates;
    for (const other of Object.keys(storage).filter(isFree)) {
      const place = memo(storage, other, names, warn), saved = place.load(), isRepeated = other.startsWith(`${first}#`);
      if (!saved || isPlaying(saved) || (!isRepeated && saved.room !== `${kind}/${name}`)) continue;
      const isGiven = !isRepeated && saved.transferred && !saved.leaving; // the game has chosen that seat's data
      yield { place, saved, isSame: isGiven || isSameJoin(saved, choice) };
    }
  }

  /** @returns {Found} */
  function find() {
    const stored = own.load(), saved = stored && !isPlaying(stored) ? stored : null;
    if (stored && !saved) own.clear(); // this tab's copy of it
    if (saved && isSameJoin(saved, choice)) return { saved, isSame: true };
    const all = [...others()], best = all.find((other) => other.isSame) ?? (saved ? null : all[0]);
    if (!best) return saved && { saved, isSame: false };
    if (saved) best.place.save(saved); // its own join may follow
    else best.place.clear();
    own.save(best.saved);
    return best;
  }

  return {
    ...own,
    find,
    save: (/** @type {object} */ membership) => own.save({ ...membership, playing }),
    setPlaying,
    hold() {
      used.add(key);
      setPlaying(true);
    },
    release() {
      used.delete(key);
      setPlaying(false);
    },
  };
}
