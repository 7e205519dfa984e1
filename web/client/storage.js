// Where the client stores credentials. The browser's storages belong to an origin, which unrelated games may share.
import { getGlobal, isNode } from './globals.js';

/** Reports whether a storage is one of the browser's own. @param {unknown} storage */
export function isShared(storage) {
  if (isNode()) return storage instanceof (getGlobal('Storage') ?? class {}); // reading its localStorage may print a warning
  return Boolean(storage) && (storage === getGlobal('sessionStorage') || storage === getGlobal('localStorage'));
}

/** Returns the tab's storage. Node's belongs to the process, where one bot would resume the membership of another. */
export const tabStorage = () => (isNode() ? undefined : getGlobal('sessionStorage'));

/**
 * Returns the names under which a cluster's entries are stored: the given one, or the gateways' hosts. What a server says
 * about itself cannot be trusted with another server's secrets.
 * @param {string[]} urls @param {string} [given] @returns {string[]}
 */
export function clusterNames(urls, given) {
  const hosts = given ? [given] : urls.map((url) => url.split('/')[2]);
  return [...new Set(hosts.map((host) => host.toLowerCase().replace(/^(.*@)?(www\.)?/, '').replace(/:(80|443)$/, '')))].sort();
}

/** @param {any} value @returns {value is PromiseLike<any>} */
export const isPromise = (value) => typeof value?.then === 'function';

/** Returns a function that tells the developer of each problem once. @returns {(problem: string, cause?: any) => void} */
export function warner() {
  const said = new Set();
  return (problem, cause) => {
    if (!said.has(problem)) getGlobal('console')?.warn(`limpet: ${problem}${cause ? `: ${cause.message ?? cause}` : ''}`);
    said.add(problem);
  };
}
