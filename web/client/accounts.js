import { LimpetError } from './codes.js';
import { deadline } from './deadline.js';
import { getGlobal, isFramed } from './globals.js';
import { baseOf, fetchAs } from './http.js';
import { warner } from './storage.js';

const RETURNED = /^#limpet-sign-in=([\w-]+)&?(.*)$/; // a proof, and the page's own fragment
const REQUEST_MS = 30_000;
const PAUSES_MS = [250, 1_000, 3_000]; // before each repetition of a request whose response is lost
const HOST_FAILED = 502;
/** The protocol's codes for the statuses of the routes. @type {Record<number, number>} */
const CODES = { 400: 101, 401: 108, 403: 108, 404: 101, 405: 101, 410: 110, 422: 111, 429: 206 };

const inTime = () => getGlobal('AbortSignal')?.timeout?.(REQUEST_MS);

/** @param {Response} response */
async function read(response) {
  if (response.ok) return response.json();
  const isMissing = response.status === 404 || response.status === 405;
  const text = (await response.text()).trim().slice(0, 200) || (isMissing ? 'the game has no such route; accounts need the package rooms/accounts' : '');
  throw new LimpetError(CODES[response.status] ?? 203, text);
}

/** @param {string} name */
const askPlayer = (name) => getGlobal('confirm')?.(`${name} already has a player in this game. Switch to it? Nothing is merged, and you can come back to your current player.`);

/** Returns the proof with which the page has come back from a provider, or '', and removes it from the address. */
function takeProof() {
  const location = getGlobal('location'), history = getGlobal('history'), [, proof = '', hash] = RETURNED.exec(location?.hash ?? '') ?? [];
  if (proof) history.replaceState(history.state, '', location.href.split('#')[0] + (hash && `#${hash}`));
  return proof;
}

/** Talks to the Go package accounts. Signing in or out replaces the guest token, so a hello needs nothing else. */
export class Accounts {
  #proof = takeProof();
  #failure = ''; // of the sign-in that the proof belongs to
  /** @type {Promise<unknown>} the last step that may replace the token */
  #busy = Promise.resolve();
  #warn = warner();
  #client;
  #guest;
  #cookie;

  /**
   * @param {import('./http.js').Gateways & {options: any, env: import('./deadline.js').Env}} client
   * @param {import('./guest.js').Guest} guest @param {?import('./guest-cookie.js').GuestCookie} cookie
   */
  constructor(client, guest, cookie) {
    this.#client = client;
    this.#guest = guest;
    this.#cookie = cookie;
  }

  /** Resolves when the guest token is the one to present. It makes requests only without a stored guest, or after a sign-in. */
  ready() { return this.#inTurn(async () => {}); }

  /** @template T @param {() => Promise<T>} step */
  #inTurn(step) {
    const result = this.#busy.then(() => this.#prepare()).then(step);
    this.#busy = result.catch(() => {});
    return result;
  }

  async #prepare() {
    await this.#cookie?.restore();
    const proof = this.#proof;
    if (!proof) return;
    this.#proof = '';
    await this.#exchange('/auth/finish', { body: JSON.stringify({ proof }) }).catch((err) => {
      this.#failure = err.text ?? err.message;
      this.#warn('the sign-in has failed', err);
    });
  }

  /** Posts to a route, and again if the response is lost. @param {string} path @param {RequestInit} [init] */
  async #post(path, init) {
    const request = { method: 'POST', signal: inTime(), ...init }, token = await this.#guest.token(false);
    const caller = { token: async () => token }; // every attempt speaks for the same player, whatever other tabs do
    const send = () => fetchAs(this.#client, caller, path, request, true);
    for (const ms of PAUSES_MS) {
      try {
        const response = await send();
        if (response.status !== HOST_FAILED) return await read(response);
      } catch (err) {
        if (err instanceof LimpetError || request.signal?.aborted) throw err;
      }
      await new Promise((resolve) => { deadline(this.#client.env, ms, () => resolve(null)); });
    }
    return read(await send());
  }

  /**
   * Calls a route that signs in or out, and stores the new token.
   * @param {string} path @param {RequestInit} [init] @returns {Promise<'replaced' | 'kept' | 'declined'>}
   */
  async #exchange(path, init) {
    let outcome = await this.#post(path, init);
    if (outcome.switch) {
      if (!await (this.#client.options.confirmSwitch ?? askPlayer)(outcome.switch)) return 'declined';
      outcome = await this.#post(`${path}${path.includes('?') ? '&' : '?'}switch${this.#guest.isUnplayed ? '&unplayed' : ''}`, init);
    }
    if (!outcome.guest) return 'kept';
    await this.#guest.replace(outcome.guest);
    return 'replaced';
  }

  /** Like #exchange. Hellos wait for it, because a sign-out ends the old token before its response. @param {string} path @param {RequestInit} [init] */
  change(path, init) { return this.#inTurn(() => this.#exchange(path, init)); }

  /** @param {string} provider */
  async signIn(provider) {
    await this.ready();
    const location = getGlobal('location');
    if (!location) throw new TypeError('signIn needs a web page: use signInWith');
    if (isFramed()) throw new LimpetError(111, "Signing in is not possible in a frame. Open the game's own site."); // providers refuse that
    await this.#guest.token(false);
    const flow = { provider, base: await baseOf(this.#client), page: location.href, unplayed: this.#guest.isUnplayed };
    const { url } = await this.#post('/auth/start', { body: JSON.stringify(flow) });
    location.assign(url);
  }

  async describe() {
    await this.ready();
    const signInAt = isFramed() ? await baseOf(this.#client) : '';
    return { setAside: 0, ...await this.#post('/auth/account'), failure: this.#failure, signInAt };
  }
}
