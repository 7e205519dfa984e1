// State containers (Vue's ref, Svelte's $state, Solid's and MobX's stores) wrap their contents in proxies. Private
// fields are inaccessible through a proxy, and a proxy of a row is not identical to the row.
import { sourceOf } from './shared-state.js';
import { originalOf } from './snapshot.js';

/**
 * Makes an object independent of `this`: its public methods and getters work through any proxy, and as callbacks.
 * @param {object} self
 */
export function bindMembers(self) {
  for (let of = Object.getPrototypeOf(self); of !== Object.prototype; of = Object.getPrototypeOf(of)) {
    const proto = of;
    for (const name of Object.getOwnPropertyNames(proto)) {
      if (name === 'constructor' || name.startsWith('_') || Object.getOwnPropertyDescriptor(self, name)) continue;
      const { get, set, value } = /** @type {PropertyDescriptor} */ (Object.getOwnPropertyDescriptor(proto, name));
      const bound = typeof value === 'function' ? { value: value.bind(self), writable: true } : get && { get: get.bind(self), set: set?.bind(self) };
      if (bound) Object.defineProperty(self, name, { ...bound, configurable: true });
    }
  }
}

/** Returns the row of the shared state that a container's proxy, or a part of a snapshot, stands for. @param {any} x @returns {any} */
export const liveRow = (x) => unwrap(originalOf(unwrap(x)));

/** Returns the row, list or map of the shared state that a container's proxy stands for. @param {any} x @returns {any} */
export function unwrap(x) {
  while (x?.__v_raw) x = x.__v_raw; // like Vue's toRaw; the other containers do not proxy a row's source
  const source = sourceOf(x);
  return source === x ? x : source.shown;
}
