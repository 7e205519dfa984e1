import { getGlobal } from './globals.js';

/**
 * Picks a random gateway for each attempt. It tries each once before repeating any, and never the same twice in a row,
 * so the clients of a failed gateway spread over all others.
 */
export class Addresses {
  /** @type {string[]} those not yet tried in this round */
  #left = [];
  #last = '';
  #all;
  #random;

  /** @param {string[]} all @param {() => number} random */
  constructor(all, random) {
    this.#all = all;
    this.#random = random;
  }

  /** @returns {string} */
  next() {
    if (this.#left.length === 0) this.#left = [...this.#all];
    const others = this.#left.filter((url) => url !== this.#last);
    const from = others.length > 0 ? others : this.#left;
    this.#last = from[Math.floor(this.#random() * from.length)];
    this.#left.splice(this.#left.indexOf(this.#last), 1);
    return this.#last;
  }

  /** Starts a new round, after a successful connection. */
  reset() { this.#left = []; }
}

/**
 * Returns the URL of a gateway's WebSocket. In a page it may be relative to the page. Throws a
 * TypeError for any other URL.
 * @param {string} given
 */
export function socketURL(given) {
  const url = /^(?:ws|http)(s?:\/\/[^\s/?#]+)([^#]*)/i.exec(resolve(given));
  if (!url) throw new TypeError(`connect: ${given}: want ws://HOST:PORT or wss://HOST:PORT`);
  return `ws${url[1].replace(/^S/, 's')}${url[2].startsWith('/') ? '' : '/'}${url[2]}`;
}

/**
 * Returns an absolute URL, or '' if it is invalid. Returns it unchanged if the platform has no URL parser.
 * @param {string} given @returns {string}
 */
function resolve(given) {
  const URL = getGlobal('URL');
  try {
    if (new URL('ws://a/b').host !== 'a') return given; // React Native's class parses only some URLs
  } catch {
    return given;
  }
  try { return new URL(given, getGlobal('location')?.href || undefined).href; } catch { return ''; }
}
