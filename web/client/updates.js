import { getGlobal } from './globals.js';
import { difference, fetchPage, identify, isServedPage, Reloads } from './page.js';

const FIRST_CHECK_MS = 3_000; // spreads the requests and reloads of all players
const MAX_CHECK_MS = 120_000;
const ACCEPTED = '(accepted)'; // the goal of a page that is below the minimum

/**
 * @typedef {{current: string, page: string}} Announcement
 * @typedef {{version: string, reload: boolean}} Update
 */

/** Reports the game's version to gateways, and tells the game of another one as soon as the player can get it. */
export class Updates {
  #own = identify(getGlobal('document'));
  /** @type {?Reloads} null unless this is a page that can reload */
  #reloads;
  /** @type {Announcement} a check ends when it is replaced */
  #announced = { current: '', page: '' };
  /** @type {any} */
  #timer = null;
  #env;
  #tell;
  #warn;

  /**
   * @param {{version?: string, types?: {version: string}, installed?: boolean}} options
   * @param {import('./deadline.js').Env} env
   * @param {(update: Update) => void} tell
   * @param {(problem: string, cause?: any) => void} warn
   */
  constructor({ version, types, installed = !isServedPage() }, env, tell, warn) {
    this.version = String(version ?? (this.#own.version || types?.version) ?? '');
    if (!/^[\w.+/-]{0,64}$/.test(this.version)) throw new RangeError(`version ${this.version}: want up to 64 letters, digits and characters of ._+-/`);
    this.#reloads = installed ? null : new Reloads();
    this.#env = env;
    this.#tell = tell;
    this.#warn = warn;
  }

  /** Adds the versions to the agent of a hello. @param {string} agent */
  agent(agent) {
    if (!this.version) return agent;
    const words = ` game-version/${this.version}${this.#reloads && this.#own.page ? ` game-page/${this.#own.page}` : ''}`;
    return agent.replace(/[^ -~]/g, '?').slice(0, 255 - words.length) + words;
  }

  /** Notes that a gateway has accepted this version. */
  welcomed() {
    const names = [this.#own.page, this.version, ...this.#own.scripts];
    this.#reloads?.forget(({ goal, page }) => names.includes(goal === ACCEPTED ? page.split(' ')[0] : goal));
  }

  /** Handles an update frame. @param {Announcement} f */
  announce({ current, page }) {
    if (current === this.#announced.current && page === this.#announced.page) return;
    this.stop();
    this.#announced = { current, page };
    if (!current && !page) return;
    if (this.#reloads) this.#check(page || current, FIRST_CHECK_MS);
    else this.#tell({ version: current, reload: false });
  }

  /** Waits for any other page, because this one is below the minimum. */
  refused() {
    this.stop();
    if (this.#reloads) this.#check(ACCEPTED, FIRST_CHECK_MS);
  }

  stop() {
    this.#env.clearTimeout(this.#timer);
    this.#announced = { current: '', page: '' };
  }

  /** Fetches the page within ms milliseconds, and again until it has changed. @param {string} goal @param {number} ms */
  #check(goal, ms) {
    const announced = this.#announced;
    this.#timer = this.#env.setTimeout(async () => {
      const served = await fetchPage().catch((err) => this.#warn('cannot look for a new page', err));
      if (announced !== this.#announced) return;
      if (served && this.#mayReload(goal, served)) this.#tell({ version: served.version || announced.current, reload: true });
      else this.#check(goal, Math.min(2 * ms, MAX_CHECK_MS));
    }, ms * this.#env.random());
  }

  /** @param {string} goal @param {import('./page.js').Identity} served */
  #mayReload(goal, served) {
    const page = difference(this.#own, served), wanted = this.#announced.page;
    if (!page || (wanted && page !== wanted)) return false;
    if (this.#reloads?.begin(goal, page)) return true;
    this.#warn('there is a new page, but a reload has not brought it: check your caches and service worker');
    return false;
  }
}
