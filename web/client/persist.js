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
  return {
    storage,
    load() {
      const v = attempt(() => JSON.parse(now(storage.getItem(key))));
      if (!v || typeof v.token !== 'string' || typeof v.name !== 'string') return null;
      if (cluster && Array.isArray(v.cluster) && !cluster.some((name) => v.cluster.includes(name))) return null; // another game's
      const token = attempt(() => unhex(v.token)), data = attempt(() => unhex(v.data ?? ''));
      return token && data ? { ...v, token, data } : null;
    },
    save(v) {
      attempt(() => now(storage.setItem(key, JSON.stringify({ ...v, token: hex(v.token), data: hex(v.data), cluster }))));
    },
    clear() { attempt(() => now(storage.removeItem(key))); },
  };
}

export const hex = (b) => Array.from(b, (v) => v.toString(16).padStart(2, '0')).join('');

export function unhex(s) {
  if (!/^([0-9a-f]{2})*$/.test(s)) throw new RangeError('not hexadecimal');
  return Uint8Array.from(s.match(/../g) ?? [], (v) => parseInt(v, 16));
}
