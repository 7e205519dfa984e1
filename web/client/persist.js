// Stores what a reload needs to resume a membership. Storage errors (private mode, quota) are ignored.
import { isPromise, isShared } from './storage.js';

/**
 * @param {Storage} storage @param {string} key
 * @param {string[]} names of the cluster @param {(problem: string) => void} warn
 */
export function memo(storage, key, names, warn) {
  const attempt = (fn) => { try { return fn(); } catch { return null; } };
  const now = (result) => {
    if (!isPromise(result)) return result;
    result.then(null, () => {});
    warn('persist needs a synchronous storage, so a reload will not keep the seat');
    return null;
  };
  const cluster = isShared(storage) ? names : undefined;
  const read = () => attempt(() => JSON.parse(now(storage.getItem(key))));
  // Pages share the storage. One that has not been given a newer token neither overwrites nor removes another's.
  let mine; // the token that this page has last loaded or saved
  const taken = () => (read()?.token ?? mine) !== mine;
  return {
    storage,
    taken,
    load() {
      const v = read();
      if (!v || typeof v.token !== 'string' || typeof v.name !== 'string') return null;
      if (cluster && Array.isArray(v.cluster) && !cluster.some((name) => v.cluster.includes(name))) return null; // another game's
      const token = attempt(() => unhex(v.token)), data = attempt(() => unhex(v.data ?? ''));
      mine = v.token;
      return token && data ? { ...v, token, data } : null;
    },
    save(v) {
      const token = hex(v.token);
      if (token === mine && taken()) return;
      attempt(() => {
        now(storage.setItem(key, JSON.stringify({ ...v, token, data: hex(v.data), cluster })));
        mine = token;
      });
    },
    amend(fields) {
      const v = read();
      if (v && v.token === mine) attempt(() => now(storage.setItem(key, JSON.stringify({ ...v, ...fields }))));
    },
    clear() { if (!taken()) attempt(() => now(storage.removeItem(key))); },
  };
}

export const hex = (b) => Array.from(b, (v) => v.toString(16).padStart(2, '0')).join('');

export function unhex(s) {
  if (!/^([0-9a-f]{2})*$/.test(s)) throw new RangeError('not hexadecimal');
  return Uint8Array.from(s.match(/../g) ?? [], (v) => parseInt(v, 16));
}
