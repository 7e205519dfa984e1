import { getGlobal } from './globals.js';
import { checkOrigin } from './origin-check.js';

/** @typedef {import('./deadline.js').Env} Env */

/**
 * Diagnoses why gateways reject a page's connections. Browsers do not report why a WebSocket failed, but a gateway
 * responds to an HTTP request.
 */
export class Rejections {
  /** @type {Map<string, {refused: boolean, text: string}>} by URL; the text is empty once a connection has succeeded */
  #found = new Map();
  #urls;
  #env;

  /** @param {string[]} urls @param {Env} env */
  constructor(urls, env) {
    this.#urls = urls;
    this.#env = env;
  }

  /** True if every gateway rejects this page, so that only a configuration change can help. */
  get all() { return this.#urls.every((url) => this.#found.get(url)?.refused); }

  /** @param {string} url @returns {string | undefined} why it rejects connections, if known */
  why(url) { return this.#found.get(url)?.text || undefined; }

  /** Records that a gateway has accepted a connection. @param {string} url */
  admitted(url) { this.#found.set(url, { refused: false, text: '' }); }

  /**
   * Records that the browser forbids the connection, for example to ws: from an https: page.
   * @param {string} url @param {string} text
   */
  refused(url, text) { this.#found.set(url, { refused: true, text }); }

  /** Asks a gateway why a connection failed. Does nothing outside a page, or if one has ever succeeded. @param {string} url */
  async diagnose(url) {
    const origin = getGlobal('origin');
    if (!origin || !getGlobal('fetch') || this.#found.get(url)?.text === '') return;
    const answer = await checkOrigin(url, origin, this.#env);
    this.#found.set(url, { refused: answer === 'refused', text: {
      refused: `${url} does not allow the origin ${origin}: its operator must add it (--origins ${origin})`,
      allowed: `the gateway at ${url} responds, but the WebSocket fails: the gateway is busy, a proxy is in the way, or this site's cookies are too large`,
      unclear: `the server at ${url} is not a gateway, or does not allow the origin ${origin} (--origins)`,
      silent: `no gateway answers at ${url}`,
    }[answer] });
  }
}
