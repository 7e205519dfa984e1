import { Accounts } from './accounts.js';
import { socketURL } from './addresses.js';
import { Backoff } from './backoff.js';
import { Calls } from './calls.js';
import { choiceOf } from './choice.js';
import { encode, MIN_MINOR, Mode, toBytes } from './codec.js';
import * as Type from './frame-types.js';
import { isFinalClose, isRetryable, LimpetError, OUTDATED } from './codes.js';
import { Connector } from './connector.js';
import { bindMembers } from './containers.js';
import { Creation } from './creation.js';
import { deadline } from './deadline.js';
import { Emitter } from './emitter.js';
import { getGlobal, isBrowser, newInstance, platformEnv, watchPage } from './globals.js';
import { Guest } from './guest.js';
import { GuestCookie, hasCookies } from './guest-cookie.js';
import { callGateway, fetchAs } from './http.js';
import { abortReason } from './joins.js';
import { Room } from './room.js';
import { ownMemo, tabMemo } from './seats.js';
import { clusterNames, tabStorage, warner } from './storage.js';
import { TokenSource } from './token.js';
import { Updates } from './updates.js';
import { decodeUTF8 } from './utf8.js';
import { VERSION } from './version.js';
import { filterBytes, roomList, Watch } from './watch.js';

const REQUEST_MS = 10_000;
const TOKEN_MS = 10_000;
const MAX_INPUT = 16 << 10;
const LEAVE_MS = 1_000; // for which a sign-out waits for its rooms
const ACCOUNT_CHANGED = 'the player has signed in or out';
const EVENTS = ['open', 'dropped', 'waiting', 'full', 'goaway', 'notice', 'update', 'user', 'closed', 'error'];

/** @param {string} name @param {unknown} settings */
function defaultMode(name, settings) {
  if (settings !== undefined) return 'create';
  return name ? 'joinOrCreate' : 'any';
}

/** Maintains a connection to a cluster, through any reachable gateway. */
export class Client extends Emitter {
  #rooms = new Set();
  #lists = new Map(); // ref -> request
  #watches = new Set();
  #ref = 0;
  #connector;
  #token;
  #guest;
  #cookie;
  #accounts;
  #isStandIn = false; // the last hello named no guest, because the cookie could not be read
  #presented = ''; // the guest token of the last hello
  #names; // of the cluster, in storage
  #warn = warner();
  #updates;
  #unwatch = () => {};
  #isUnloading = false;
  #closeError = null; // why the client has closed

  constructor(urls, options = {}) {
    super(EVENTS);
    bindMembers(this);
    this.urls = [urls].flat().map(socketURL);
    if (this.urls.length === 0) throw new TypeError('connect: no URL given');
    this.options = options;
    if (!options.env && !(getGlobal('setTimeout') && getGlobal('clearTimeout'))) throw new TypeError('timers are not available: define globalThis.setTimeout and clearTimeout');
    this.env = { ...platformEnv(), ...options.env };
    this.backoff = new Backoff({ ...options.backoff, random: this.env.random });
    this.WebSocket = options.WebSocket ?? getGlobal('WebSocket');
    if (!this.WebSocket) throw new TypeError('WebSocket is not available: pass one as options.WebSocket');
    this.instance = options.instance ?? newInstance();
    if (this.instance.length !== 16) throw new RangeError(`instance of ${this.instance.length} bytes: want 16`);
    this.#updates = new Updates(options, this.env, (update) => this.emit('update', update), this.#warn);
    this.#token = new TokenSource(options.token, this.env);
    this.#names = clusterNames(this.urls, options.cluster);
    if (options.accounts && options.token) throw new TypeError('connect: the options accounts and token exclude each other');
    const guest = (options.guest ?? (isBrowser() && !options.token)) || Boolean(options.accounts);
    this.#guest = guest ? new Guest(guest, this.#names, this.env) : null;
    this.#cookie = guest && hasCookies(guest) ? new GuestCookie(this, this.#guest, this.#warn) : null;
    this._calls = new Calls(this.env, {
      watch: () => this.#connection?.watchPath(),
      isSuspect: () => ['connecting', 'waiting', 'in doubt'].includes(this.connectionState),
    });
    this.#accounts = guest && !options.token ? new Accounts(this, this.#guest, this.#cookie) : null;
    this.#connector = new Connector(this, this.#owner());
    this.gateway = this.user = '';
    this.#unwatch = watchPage(() => this.wake(), (unloads) => this.#pageHidden(unloads), (e) => this.#guest?.follow(e.oldValue) && this.#followTab(),
      () => this.#pageRestored());
    this.#connector.dial();
  }

  // Vue does not proxy an object with a custom tag.
  get [Symbol.toStringTag]() { return 'LimpetClient'; }

  // A listener may close the client while it still has events to report.
  _isSilent(event) { return this.#closeError !== null && event !== 'closed' && event !== 'update'; }

  get connectionState() { return this.#connector.state; }
  get state() {
    if (!this.#connection) return this.connectionState;
    return this.#connector.isWelcomed ? 'open' : 'connecting';
  }

  get url() { return this.#connector.url; }
  get attempts() { return this.#connector.attempts; }
  get #connection() { return this.#connector.connection; }
  get #rejections() { return this.#connector.rejections; }
  get version() { return this.#updates.version; }
  get rtt() { return this.#connection?.rtt ?? null; }
  get stats() {
    return { state: this.state, gateway: this.gateway, url: this.url, rtt: this.rtt, attempts: this.attempts, rooms: this.#rooms.size };
  }

  /** Joins a room, or rejects with a LimpetError. */
  join(kind, name = '', { signal, timeout, ...options } = {}) {
    if (this.state === 'closed') return Promise.reject(this.#closeError);
    if (signal?.aborted) return Promise.reject(abortReason(signal));
    if (this.#rejections.all) return Promise.reject(this.#rejection);
    let room;
    try {
      room = this.#newRoom(kind, name, options);
    } catch (err) {
      return Promise.reject(err);
    }
    const same = [...this.#rooms].find((r) => r._shares(room));
    if (same) return same._join({ signal, timeout });
    if (room._replaces) this.#leaveStored(room);
    this.#rooms.add(room);
    room._memo?.hold();
    const joining = room._join({ signal, timeout });
    this.#request(room);
    return joining;
  }

  // Resumes the membership of another join, which a room replaces. No join waits for it, so it is then left.
  #leaveStored({ _memo: memo, _replaces: old }) {
    memo.clear();
    old._isReplaced = true;
    this.#rooms.add(old);
    this.#request(old);
  }

  /** Creates a room with settings and joins it, or rejects with a LimpetError. */
  create(kind, settings = null, { name, ...options } = {}) { return this.join(kind, name, { ...options, settings }); }

  #newRoom(kind, name, { data, settings, mode = defaultMode(name, settings), filter, persist = true, reclaim = true, position = 'fresh', limits }) {
    if (!(mode in Mode)) throw new TypeError(`mode ${mode}: want ${Object.keys(Mode).join(', ')}`);
    if (filter && mode !== 'any') throw new TypeError(`a filter requires mode any, not ${mode}`);
    const creation = settings === undefined ? null : new Creation(settings);
    if (creation && mode !== 'create') throw new TypeError(`settings require mode create, not ${mode}`);
    const storage = persist === true ? tabStorage() : persist;
    const filtered = filterBytes(filter), memo = storage === getGlobal('sessionStorage') ? tabMemo : ownMemo;
    const wish = { kind, spectates: mode === 'spectate', filter: decodeUTF8(filtered), choice: choiceOf(data, settings) };
    const memoFor = (room) => (storage ? memo(storage, { ...wish, name: room }, this.#names, this.#warn) : null);
    const saves = creation && !name ? null : memoFor(name); // a created room is saved under the name that it gets
    const { saved, isSame } = saves?.find() ?? {}, join = { kind, name, mode, filter: filtered, limits };
    if (saved && (position !== 'kept' || !isSame)) saved.at = null;
    const replaces = saved && !isSame && !wish.spectates ? new Room(this.#link(), { ...join, data: saved.data, saved }) : null;
    return new Room(this.#link(), { ...join, data, choice: wish.choice, creation, reclaim, memo: saves, memoFor, saved: isSame ? saved : null, replaces });
  }

  /** Lists joinable rooms of a kind by name, and reports how complete the list is. */
  rooms(kind, { most = 100, after = '', filter } = {}) {
    return new Promise((resolve, reject) => {
      if (this.state === 'closed') { reject(this.#closeError); return; }
      const ref = this.#nextRef();
      const query = { ref, kind, most, after, filter: filterBytes(filter) };
      encode.browse(query); // an invalid query throws here, before anything waits
      const timer = this.env.setTimeout(() => this.#finishList(ref, null, new LimpetError(204, this.#waitReason)), REQUEST_MS);
      this.#lists.set(ref, { resolve, reject, timer, query });
      if (this.state === 'open') this.#connection.send(encode.browse(query));
    });
  }

  /**
   * Calls show with the joinable rooms of a kind, and again when they change, at most about once per second. Returns a
   * function that unsubscribes.
   */
  watch(kind, options, show, failed) {
    if (this.state === 'closed') throw this.#closeError;
    const client = this;
    const w = new Watch({
      env: this.env,
      send: (bytes) => client.#connection?.send(bytes),
      nextRef: () => client.#nextRef(),
      forget: (watch) => client.#watches.delete(watch),
    }, kind, options, show, failed);
    this.#watches.add(w);
    if (this.state === 'open') w.subscribe();
    return () => w.stop();
  }

  /** Requests one of the game's HTTP routes as this player. */
  async fetch(path, init) {
    if (this.#guest) await this.#guestReady();
    this.#guest?.requested();
    return fetchAs(this, this.#guest, path, init);
  }

  #guestReady() { return this.#accounts?.ready() ?? this.#cookie?.restore(); }

  /** Returns the server's providers, and this player's logins. */
  async account() { return this.#needAccounts().describe(); }

  /** Sends the browser to a provider, from which it returns to this page. */
  async signIn(provider) { await this.#needAccounts().signIn(provider); }

  /** Signs in through one of the game's routes. Resolves to false if the player declines to switch to another user. */
  async signInWith(path, init) {
    const outcome = await this.#needAccounts().change(path, init);
    if (outcome === 'replaced') await this.#presentNewToken();
    return outcome !== 'declined';
  }

  /** Ends this browser's guest or session, or all of the player's sessions, and continues as the player who was set aside, or as a new guest. A closed client stays closed. */
  async signOut({ everywhere = false, keepGuest = false } = {}) {
    const ownQuery = keepGuest ? '' : '?end-guest';
    if (await this.#needAccounts().change(`/auth/sign-out${everywhere ? '?everywhere' : ownQuery}`) !== 'replaced') return;
    const forgetting = this.#cookie?.overwrite(); // or it would bring her back once the storage is cleared
    await this.#leaveRooms();
    await Promise.all([forgetting, this.state !== 'closed' && this.#presentNewToken()]);
  }

  /** Frees the seats of a player who has signed out, while the connection is still hers. Otherwise they would last for their grace period. */
  async #leaveRooms() {
    if (this.state !== 'open' || this.#rooms.size === 0) return;
    await new Promise((resolve) => {
      const cancel = deadline(this.env, LEAVE_MS, () => resolve(null));
      Promise.all([...this.#rooms].map((room) => room.stepAway())).then(cancel).then(resolve);
    });
  }

  /** Removes this player's login at a provider. She stays on her devices. */
  async removeLogin(provider) { await this.#needAccounts().change(`/auth/remove-login?provider=${encodeURIComponent(provider)}`); }

  /** Gives this player's login at a provider to the player who was set aside last, and continues as her. A failure changes nothing. */
  async moveLogin(provider) {
    await this.#needAccounts().change(`/auth/move-login?provider=${encodeURIComponent(provider)}`);
    if (this.state !== 'closed') await this.#presentNewToken();
  }

  /** Makes account report no players as set aside, until there is another. The device still keeps them. */
  async dismissSetAside() {
    await this.#needAccounts().change('/auth/dismiss');
    if (this.state !== 'closed') await this.#presentNewToken();
  }

  #presentNewToken() {
    this.#connector.reconnect(ACCOUNT_CHANGED);
    return this.#reopened();
  }

  #needAccounts() {
    if (!this.#accounts) throw new TypeError('signing in needs the option guest, and excludes the option token');
    return this.#accounts;
  }

  /** Returns a short-lived code with which another device becomes this guest. */
  async createGuestCode() {
    if (!this.#guest) throw new TypeError('createGuestCode needs the option guest');
    await this.#guestReady();
    this.#guest.played(); // perhaps on the other device
    // It is not repeated, because a second request would end the code of the first.
    const { code, seconds } = await callGateway(this, '/limpet/guest/code', { headers: { 'Limpet-Guest': await this.#guest.token(true) } });
    return { code, expiresInMs: seconds * 1000 };
  }

  /** Becomes the guest who has created a code. It ends all memberships, and resolves when it has reconnected. */
  async redeemGuestCode(code) {
    if (!this.#guest) throw new TypeError('redeemGuestCode needs the option guest');
    if (this.state === 'closed') throw this.#closeError;
    const { guest } = await callGateway(this, '/limpet/guest/redeem', { body: String(code) }, true);
    const saving = this.#guest.replace(guest);
    this.#changeGuest();
    await saving;
    await this.#reopened();
    return { stored: this.guestStored };
  }

  async #reopened() {
    if (this.state === 'closed') throw this.#closeError;
    if (this.state !== 'open') {
      await new Promise((resolve, reject) => {
        const stops = [this.on('open', () => end(resolve)), this.on('closed', () => end(() => reject(this.#closeError)))];
        const end = (settle) => { for (const stop of stops) stop(); settle(); };
      });
    }
  }

  get guestStored() { return this.#guest?.stored ?? false; }

  // Another tab has replaced the token. After a sign-in, only the welcome tells whether it is another user's.
  #followTab() {
    if (this.#accounts) this.#connector.reconnect(ACCOUNT_CHANGED);
    else this.#changeGuest();
  }

  #changeGuest() {
    const why = 'the player has become another guest';
    for (const room of [...this.#rooms]) room._end(300, why);
    this.#connector.reconnect(why);
  }

  /** Closes the connection and stops reconnecting. Members keep their seats for the grace period. */
  close() {
    this.#updates.stop();
    if (this.state === 'closed') return;
    this.#finish(new LimpetError(300, 'the client was closed'));
  }

  /** Simulates a lost connection, for tests and demos. */
  drop() { this.#connector.reconnect('dropped on purpose'); }

  /** Reconnects immediately, or checks the connection. Called when the page becomes visible or the network returns. */
  wake() { this.#connector.wake(); }

  // The page unloads, enters the browser's cache, or may be discarded without notice. The tab's next page may resume its memberships.
  #pageHidden(unloads) {
    this.#isUnloading ||= unloads;
    for (const room of this.#rooms) {
      room.save();
      if (unloads) room._memo?.setPlaying(false);
    }
  }

  // The back button has brought this page out of the browser's cache. Other pages may have used its memberships.
  #pageRestored() {
    this.#isUnloading = false;
    const taken = [...this.#rooms].filter((room) => room._takeBack());
    for (const room of this.#rooms) room._memo?.setPlaying(true);
    if (taken.length > 0) this.#connector.reconnect('the page was restored');
    this.wake();
  }

  // Returns the part of the client that a room uses.
  #link() {
    const client = this;
    return {
      env: this.env,
      types: this.options.types,
      get rtt() { return client.rtt; },
      get isUnloading() { return client.#isUnloading; },
      get doubted() { return client.#connection?.doubted ?? false; },
      get sentAfter() { return client.#connection?.sentAfter ?? -Infinity; },
      get exceeded() { return client.#connection?.exceeded ?? ''; },
      get inputLimit() { return client.#connection?.welcome?.inputLimit || client.inputLimit || MAX_INPUT; },
      send: (frame) => client.#connection?.send(frame),
      played: () => client.#guest?.played(),
      requested: () => client.#guest?.requested(),
      queue: (room) => client.#connection?.queue(room),
      request: (room) => client.#request(room),
      reconnect: (why) => client.#connector.reconnect(why),
      forget: (room) => {
        room._memo?.release();
        client.#rooms.delete(room);
        client.#sendQueuedJoins();
      },
      full: (event) => client.emit('full', event),
      settled: () => client.#sendQueuedJoins(),
      get why() { return client.#waitReason; },
    };
  }

  // The cause to report when a request times out.
  get #waitReason() {
    if (this.state === 'open') return 'connected, but no response';
    return this.#rejections.why(this.url) ?? this.#connector.lastFailure ?? `no response from ${this.url} yet`;
  }

  #nextRef() { this.#ref = (this.#ref % 0xffffffff) + 1; return this.#ref; }

  // Returns the part of the client that its connector uses.
  #owner() {
    return {
      hello: () => this.#hello(),
      isWaiting: () => this.#rooms.size + this.#lists.size + this.#watches.size + this._calls.size > 0,
      awaitsState: () => this.#lists.size > 0 || [...this.#rooms].some((room) => room._awaitsState),
      awaitsReply: () => this.#lists.size + this._calls.size > 0 || [...this.#rooms].some((room) => room._awaitsReply),
      opened: () => this.#requestAll(),
      accepts: (welcome) => this.#accepts(welcome),
      welcomed: (welcome) => this.#welcomed(welcome),
      frame: (f) => this.#frame(f),
      doubted: () => this.#doubtChanged(),
      lost: (end, wasOpen) => this.#lost(end, wasOpen),
      waiting: (event) => this.emit('waiting', event),
      diagnosed: () => this.#failIfRejected(),
      rejected: (err) => this.#finish(err),
    };
  }

  async #hello() {
    const { agent = `limpet-js/${VERSION}`, tokenMs = TOKEN_MS } = this.options;
    const token = toBytes(await this.#token.get(tokenMs));
    this.#isStandIn = Boolean(this.#guest) && !await this.#findsGuest();
    if (this.state === 'closed') throw this.#closeError;
    const guest = this.#presented = this.#guest && !this.#isStandIn ? await this.#guest.token(token.length > 0) : '';
    return encode.hello({ instance: this.instance, token, guest, agent: this.#updates.agent(agent) });
  }

  // Returns false if the cookie cannot be read. A connection then shows whether the server is there; see GuestCookie.
  async #findsGuest() {
    try {
      await this.#guestReady();
      return true;
    } catch (err) {
      if (err instanceof LimpetError || !this.#cookie) throw err;
      return false;
    }
  }

  // Fails all requests that wait for a connection, if every gateway rejects this page.
  #failIfRejected() {
    if (this.state === 'open' || this.state === 'closed' || !this.#rejections.all) return;
    const err = this.#rejection;
    for (const room of [...this.#rooms]) if (room.state === 'joining') this.#endMembership(room, err);
    for (const ref of [...this.#lists.keys()]) this.#finishList(ref, null, err);
    for (const w of [...this.#watches]) w.failed(err);
    this.emit('error', err);
  }

  // Ends a membership for this page. A reload can still resume it.
  #endMembership(room, err) {
    room.save();
    room._memo?.release();
    room._memo = null;
    room._end(err.code, err.text);
  }

  get #rejection() { return new LimpetError(108, this.#rejections.why(this.url)); }

  #accepts(welcome) {
    if (welcome.minor < MIN_MINOR) {
      this.#finish(new LimpetError(4501, `the gateway at ${this.url} is too old for this client: upgrade it`));
      return false;
    }
    this.#cookie?.reached();
    if (this.#isStandIn) {
      this.#connector.reconnect("the guest's cookie is not known yet");
      return false;
    }
    if (this.#guest?.welcomed(welcome.guest, this.#presented) !== false) return true;
    this.#connector.reconnect('another tab has become the guest first');
    return false;
  }

  #welcomed(welcome) {
    const previous = this.user;
    this.user = welcome.user;
    this.gateway = welcome.gateway;
    this.inputLimit = welcome.inputLimit;
    this.#updates.welcomed();
    if (welcome.guest && this.#guest) Promise.resolve(this.#cookie?.write(welcome.guest)).then(() => this.#guest.warnIfTemporary());
    if (this.#accounts && previous && previous !== this.user) this.#userChanged();
    this.emit('open', { gateway: welcome.gateway, url: this.url });
    if (this.state !== 'open') return;
    this.#requestAll();
    for (const { query } of [...this.#lists.values()]) this.#connection.send(encode.browse(query));
    for (const w of this.#watches) w.subscribe();
  }

  #userChanged() {
    for (const room of [...this.#rooms]) if (room._token) room._end(300, ACCOUNT_CHANGED);
    this.emit('user', { user: this.user });
  }

  // Sends the requests that the connection has not carried yet. Resumes go first, so that no join reclaims their seats.
  #requestAll() {
    for (const resumes of [true, false]) {
      for (const room of this.#rooms) {
        if (room._ref === 0 && Boolean(room._token) === resumes) this.#request(room);
      }
    }
  }

  // Sends a room's request, unless the same room is still being joined or left.
  #request(room) {
    if (this.state !== 'open' && !this.#mayPrecedeWelcome) return;
    const all = [...this.#rooms], earlier = all.slice(0, all.indexOf(room));
    room._queued = earlier.some((r) => r._blocks(room));
    room._overlaps = earlier.some((r) => r.kind === room.kind && r._unsettled && (room._mode === 'any' || r.name === ''));
    if (room._queued) return;
    this.#connection.send(room._request(this.#nextRef()));
  }

  // A join may follow the hello at once, unless the welcome may change the user.
  get #mayPrecedeWelcome() { return Boolean(this.#connection) && !this.#isStandIn && this.#guest?.isCertain(this.#presented) !== false; }

  #sendQueuedJoins() { for (const room of this.#rooms) if (room._queued) this.#request(room); }

  #doubtChanged() {
    // A sign-in holds up the next hello, so it cannot wait for a new connection.
    if (this.connectionState === 'in doubt') this._calls.pathFailed();
    for (const room of [...this.#rooms]) room._updateStatus();
  }

  #lost(end, wasOpen) {
    const isBroken = end.code === 1006 && (end.why === 'closed' || !wasOpen);
    if (isBroken) this._calls.pathFailed();
    if (wasOpen) this.emit('dropped', end);
    for (const w of this.#watches) w.dropped();
    for (const room of [...this.#rooms]) room._dropped(end);
  }

  // The gateway gives a delay and a spread, within which the client picks a random time.
  #goAway(f) {
    const ms = f.afterMs + Math.floor(this.env.random() * f.spreadMs);
    this.#connector.goAway(ms);
    this.emit('goaway', { ms });
  }

  #frame(f) {
    switch (f.type) {
      case Type.Joined: this.#byRef(f.ref)?._joined(f, this.gateway); break;
      case Type.Led: (this.#byRef(f.ref) ?? this.#byHandle(f.handle))?._transfer(f); break;
      case Type.Page: this.#handlePage(f); break;
      case Type.Notice: this.#notice(f); break;
      case Type.Update: this.#updates.announce(f); break;
      case Type.GoAway: this.#goAway(f); break;
      case Type.Error: this.#error(this.#connection, f); break;
      default: this.#byHandle(f.handle)?._frame(f);
    }
  }

  #byRef(ref) { for (const r of this.#rooms) if (ref !== 0 && r._ref === ref) return r; return null; }
  #byHandle(handle) { for (const r of this.#rooms) if (r._handle === handle) return r; return null; }

  // Each room also emits the notices to all players, so a page can listen to either its room or the client.
  #notice({ handle, text }) {
    const everybody = handle === 0;
    if (everybody) this.emit('notice', { text });
    for (const room of [...this.#rooms]) {
      if (room.state === 'joined' && (everybody || room._handle === handle)) room.emit('notice', { text, everybody });
    }
  }

  #error(connection, f) {
    const err = new LimpetError(f.code, f.text, f.retryMs);
    if (f.ref !== 0) {
      if (this.#lists.has(f.ref)) { this.#finishList(f.ref, null, err); return; }
      const watch = this.#watching(f.ref);
      if (watch) { watch.refused(err); return; }
      this.#byRef(f.ref)?._rejected(f.code, f.text, f.retryMs, (ms) => this.backoff.after(ms));
    } else if (f.handle !== 0) this.#byHandle(f.handle)?._frame(f);
    else if (isFinalClose(f.code)) connection.lastError = err; // the full reason for the close that follows
    else {
      if (!connection.welcome || f.code >= 4000) connection.lastError = err;
      else if (isRetryable(f.code)) connection.pause(f.retryMs);
      this.emit('error', err);
    }
  }

  #finishList(ref, f, err) {
    const request = this.#lists.get(ref);
    if (!request) return;
    this.#lists.delete(ref);
    this.env.clearTimeout(request.timer);
    try {
      if (err) throw err;
      request.resolve(roomList(f));
    } catch (e) {
      request.reject(e);
    }
  }

  #watching(ref) { for (const w of this.#watches) if (w.ref === ref) return w; return null; }

  #handlePage(f) {
    if (this.#lists.has(f.ref)) this.#finishList(f.ref, f);
    else this.#watching(f.ref)?.page(f);
  }

  #finish(err) {
    this.#closeError = err;
    this.#connector.close();
    if (err.code === OUTDATED) this.#updates.refused();
    else this.#updates.stop();
    this.#unwatch();
    this.#guest?.close();
    for (const ref of [...this.#lists.keys()]) this.#finishList(ref, null, err);
    for (const w of this.#watches) { w.dropped(); w.failed(err); }
    this.#watches.clear();
    for (const room of [...this.#rooms]) this.#endMembership(room, err);
    this.emit('closed', { code: err.code, reason: err.reason, text: err.text, retryMs: err.retryMs });
  }
}
