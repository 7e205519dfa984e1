// Chooses the key under which a membership is stored for a reload. All clients and frames of a tab share its
// sessionStorage, and none may resume a membership that another is still playing. Neither may a copy of the tab, which
// inherits the storage. So an entry is marked as playing until its page is hidden or its client is closed.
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
 * @typedef {{kind: string, name: string, spectates: boolean, filter: string}} Wish
 */

/**
 * Returns the memo of a join in the application's own storage, which has one key for each kind and name.
 * @param {Storage} storage @param {Wish} wish @param {string[]} names of the cluster @param {(problem: string) => void} warn
 */
export function ownMemo(storage, { kind, name, spectates }, names, warn) {
  const own = memo(storage, `limpet:${kind}/${name}${spectates ? ':spectate' : ''}`, names, warn);
  return { ...own, findResumable: own.load, setPlaying() {}, hold() {}, release() {} };
}

/**
 * Returns the memo of a join in sessionStorage. Equal joins of one page are numbered in the order in which they are made.
 * Its key is taken from hold to release.
 * @param {Storage} storage @param {Wish} wish @param {string[]} names of the cluster @param {(problem: string) => void} warn
 */
export function tabMemo(storage, { kind, name, spectates, filter }, names, warn) {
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
  function takeOver() {
    const isFree = (/** @type {string} */ other) => other.startsWith(prefix) && !used.has(other) && other.includes(':spectate') === spectates;
    for (const other of Object.keys(storage).filter(isFree)) {
      const found = memo(storage, other, names, warn), saved = found.load();
      if (!saved || isPlaying(saved) || (!other.startsWith(`${first}#`) && saved.room !== `${kind}/${name}`)) continue;
      found.clear();
      own.save(saved);
      return saved;
    }
    return null;
  }

  return {
    ...own,
    findResumable() {
      const saved = own.load();
      if (saved && !isPlaying(saved)) return saved;
      if (saved) own.clear(); // this tab's copy of it
      return takeOver();
    },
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
