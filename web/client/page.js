// Tells whether a reload would bring another page, without ever leading to a loop of reloads.
import { getGlobal } from './globals.js';

const KEY = 'limpet:reloads';
const MAX_TRIES = 3; // reloads for one update, each for another page
const MAX_REMEMBERED = 30;
const FETCH_MS = 30_000;

/**
 * @typedef {object} Identity
 * @property {string} version from the meta tag, or empty
 * @property {string} page the hash from limpet build, or empty
 * @property {string[]} scripts their addresses, in which bundlers put a hash
 */

/** @param {Document | undefined} doc @returns {Identity} */
export function identify(doc) {
  const meta = doc?.querySelector?.('meta[name="limpet-version"]');
  return {
    version: meta?.getAttribute('content') ?? '',
    page: meta?.getAttribute('data-page') ?? '',
    scripts: Array.from(doc?.querySelectorAll?.('script[src]') ?? [], (script) => script.getAttribute('src') ?? ''),
  };
}

/** Reports whether this is a page from a web server, as opposed to a worker, a packaged app or another program. */
export const isServedPage = () => Boolean(getGlobal('DOMParser')) && /^https?:$/.test(getGlobal('location')?.protocol);

/** Returns the page that a reload would bring. @returns {Promise<Identity>} */
export async function fetchPage() {
  const init = { cache: 'no-cache', headers: { Accept: 'text/html' }, signal: getGlobal('AbortSignal')?.timeout?.(FETCH_MS) };
  const response = await getGlobal('fetch')(getGlobal('location').href, init);
  if (!response.ok) throw new Error(`status ${response.status}`);
  return identify(new (getGlobal('DOMParser'))().parseFromString(await response.text(), 'text/html'));
}

/** Returns what distinguishes a served page from the running one, or '' if nothing does. @param {Identity} own @param {Identity} served */
export function difference(own, served) {
  if (served.page) return served.page === own.page ? '' : served.page;
  if (served.version) return served.version === own.version ? '' : served.version;
  if (own.version) return ''; // such as the login page of a network
  return served.scripts.filter((src) => !own.scripts.includes(src)).join(' ');
}

/**
 * Remembers the reloads of this tab that have not reached their goal, such as a page's hash or a version. A cache may
 * answer a fetch with the new page, and the reload with the old one.
 */
export class Reloads {
  /** @type {{goal: string, page: string}[]} */
  #failed = [];

  constructor() {
    try {
      this.#failed = [...JSON.parse(getGlobal('sessionStorage').getItem(KEY) ?? '[]')];
    } catch { /* begin handles a missing storage */ }
  }

  /** Forgets the reloads that have succeeded. @param {(reload: {goal: string, page: string}) => boolean} succeeded */
  forget(succeeded) {
    if (!this.#failed.some(succeeded)) return;
    this.#failed = this.#failed.filter((reload) => !succeeded(reload));
    save(this.#failed);
  }

  /** Records a reload for a goal, or returns false if it could be part of a loop. @param {string} goal @param {string} page */
  begin(goal, page) {
    const tries = this.#failed.filter((reload) => reload.goal === goal);
    if (tries.length >= MAX_TRIES || tries.some((reload) => reload.page === page)) return false;
    if (save([...this.#failed, { goal, page }].slice(-MAX_REMEMBERED))) return true;
    // Without a storage, only the first reload is safe.
    return getGlobal('performance')?.getEntriesByType?.('navigation')[0]?.type === 'navigate';
  }
}

/** Returns false if the storage is missing or full. @param {object[]} reloads */
function save(reloads) {
  try {
    getGlobal('sessionStorage').setItem(KEY, JSON.stringify(reloads));
    return true;
  } catch {
    return false;
  }
}
