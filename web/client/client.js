import { Addresses, socketURL } from './addresses.js';
import { Backoff } from './backoff.js';
import { encode, Mode, SUBPROTOCOL, toBytes } from './codec.js';
import * as Type from './frame-types.js';
import { isFinalClose, isRetryable, LimpetError } from './codes.js';
import { Connection } from './connection.js';
import { bindMembers } from './containers.js';
import { Emitter } from './emitter.js';
import { getGlobal, newInstance, platformEnv, watchPage } from './globals.js';
import { Guest } from './guest.js';
import { fetchAs } from './http.js';
import { abortReason } from './joins.js';
import { memo } from './persist.js';
import { Probes } from './probes.js';
import { Refusals } from './refusal.js';
import { Room } from './room.js';
import { TokenSource } from './token.js';
import { VERSION } from './version.js';
import { filterBytes, roomList, Watch } from './watch.js';

const STABLE_MS = 10_000; // a connection this old starts the back-off anew
const REQUEST_MS = 10_000;
const TOKEN_MS = 10_000;
const HELLO_MS = 15_000;
const OPEN_MS = 5_000; // for a gateway to take the connection where there are others; longer with each attempt
const MAX_INPUT = 16 << 10;
const EVENTS = ['open', 'dropped', 'waiting', 'goaway', 'notice', 'closed', 'error'];

/** Keeps up a connection to a cluster, through whichever gateway answers. */
export class Client extends Emitter {
  #rooms = new Set();
  #lists = new Map(); // ref -> request
  #watches = new Set();
  #ref = 0;
  #connection = null;
  #retry = null;
  #addresses;
  #token;
  #guest;
  #refusals;
  #probes;
  #unwatch = () => {};
  #why = null; // what ended the last connection
  #over = null; // why there will be no further one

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
    if (!this.WebSocket) throw new TypeError('WebSocket is not available: pass one as options.WebSocket (in Node 20, the package "ws")');
    this.instance = options.instance ?? newInstance();
    if (this.instance.length !== 16) throw new RangeError(`instance of ${this.instance.length} bytes: want 16`);
    this.#addresses = new Addresses(this.urls, this.env.random);
    this.#token = new TokenSource(options.token, this.env);
    this.#guest = options.guest ? new Guest(options.guest) : null;
    this.#refusals = new Refusals(this.urls, this.env);
    this.#probes = new Probes(this.env);
    this.state = 'connecting'; // 'open', 'waiting' for the next attempt, 'closed'
    this.gateway = this.user = '';
    this.attempts = 0;
    this.#unwatch = watchPage(() => this.wake(), () => this.#saveAll());
    this.#connect();
  }

  // Vue makes no proxy of an object with a tag of its own.
  get [Symbol.toStringTag]() { return 'LimpetClient'; }

  get rtt() { return this.#connection?.rtt ?? null; }
  get stats() {
    return { state: this.state, gateway: this.gateway, url: this.url ?? '', rtt: this.rtt, attempts: this.attempts, rooms: this.#rooms.size };
  }

  /** Becomes a member of a room; rejects with a LimpetError if it may not. */
  join(kind, name = '', { signal, timeout, ...options } = {}) {
    if (this.state === 'closed') return Promise.reject(this.#over);
    if (signal?.aborted) return Promise.reject(abortReason(signal));
    if (this.#refusals.all) return Promise.reject(this.#refusal);
    let room;
    try {
      room = this.#newRoom(kind, name, options);
    } catch (err) {
      return Promise.reject(err);
    }
    const same = [...this.#rooms].find((r) => r._shares(room));
    if (same) return same._join({ signal, timeout });
    this.#rooms.add(room);
    const joining = room._join({ signal, timeout });
    this.#request(room);
    return joining;
  }

  #newRoom(kind, name, { data, mode = name ? 'joinOrCreate' : 'any', filter, persist = false, position = 'fresh', limits }) {
    if (!(mode in Mode)) throw new TypeError(`mode ${mode}: want ${Object.keys(Mode).join(', ')}`);
    if (filter && mode !== 'any') throw new TypeError(`a filter requires mode any, not ${mode}`);
    const storage = persist === true ? getGlobal('sessionStorage') : persist;
    const saves = storage ? memo(storage, `limpet:${kind}/${name}${mode === 'spectate' ? ':spectate' : ''}`) : null;
    const saved = saves?.load() ?? null;
    if (saved && position !== 'kept') saved.at = null;
    return new Room(this.#link(), { kind, name, mode, filter: filterBytes(filter), data, memo: saves, saved, limits });
  }

  /** Lists joinable rooms of a kind by name, and tells how complete the list is. */
  rooms(kind, { most = 100, after = '', filter } = {}) {
    return new Promise((resolve, reject) => {
      if (this.state === 'closed') { reject(this.#over); return; }
      const ref = this.#nextRef();
      const query = { ref, kind, most, after, filter: filterBytes(filter) };
      encode.browse(query); // an invalid query throws here, before anything waits
      const timer = this.env.setTimeout(() => this.#listed(ref, null, new LimpetError(204, this.#obstacle)), REQUEST_MS);
      this.#lists.set(ref, { resolve, reject, timer, query });
      if (this.state === 'open') this.#askList(query);
    });
  }

  /**
   * Shows joinable rooms of a kind, and shows them again whenever they have
   * changed, about once a second at most. Returns a function that stops it.
   */
  watch(kind, options, show, failed) {
    if (this.state === 'closed') throw this.#over;
    const client = this;
    const w = new Watch({
      env: this.env,
      get minor() { return client.#minor; },
      send: (bytes) => client.#connection?.send(bytes),
      nextRef: () => client.#nextRef(),
      forget: (watch) => client.#watches.delete(watch),
    }, kind, options, show, failed);
    this.#watches.add(w);
    if (this.state === 'open') w.ask();
    return () => w.stop();
  }

  get #minor() { return this.#connection?.welcome?.minor ?? 0; }

  // Gateways of minor version 0 only have lists.
  #askList(query) {
    if (this.#minor >= 1) this.#connection.send(encode.browse(query));
    else if (query.filter.length === 0 && query.after === '') this.#connection.send(encode.list(query));
    else this.#listed(query.ref, null, new LimpetError(203, "the gateway's version does not support filters"));
  }

  /** Requests one of the game's HTTP routes as this player. */
  fetch(path, init) { return fetchAs(this, this.#guest, path, init); }

  /** Ends the connection and the back-off. Memberships are not left: their places are kept for the grace. */
  close() {
    if (this.state === 'closed') return;
    this.#saveAll();
    this.#finish(new LimpetError(300, 'the client was closed'));
  }

  /** For tests and demos: kills the socket as a broken network would. */
  drop() { this.#connection?.end('dropped on purpose'); }

  /** Tries again now, or checks the connection: the page has become visible, or the network is back. */
  wake() {
    if (this.state === 'waiting') this.#connect();
    else this.#connection?.probe(2_000);
  }

  // What a room can use of its client.
  #link() {
    const client = this;
    return {
      env: this.env,
      get minor() { return client.#minor; },
      get rtt() { return client.rtt; },
      get inputLimit() { return client.#connection?.welcome?.inputLimit || client.inputLimit || MAX_INPUT; },
      send: (frame) => client.#connection?.send(frame),
      queue: (room) => client.#connection?.queue(room),
      request: (room) => client.#request(room),
      reconnect: (why) => client.#connection?.end(why),
      forget: (room) => { client.#rooms.delete(room); client.#goOn(); },
      settled: () => client.#goOn(),
      get why() { return client.#obstacle; },
    };
  }

  // Says why a request has waited for too long.
  get #obstacle() {
    if (this.state === 'open') return 'connected, but no response';
    return this.#refusals.why(this.url) ?? this.#why ?? `no response from ${this.url} yet`;
  }

  #nextRef() { this.#ref = (this.#ref % 0xffffffff) + 1; return this.#ref; }

  async #connect() {
    this.env.clearTimeout(this.#retry);
    this.#retry = null;
    this.state = 'connecting';
    this.attempts += 1;
    this.url = this.#addresses.next();
    const { agent = `limpet-js/${VERSION}`, tokenMs = TOKEN_MS, helloMs = HELLO_MS, pingMs } = this.options;
    let connection;
    try {
      if (this.#probes.due(this.url) && !await this.#probes.answered(this.url)) throw new Error(this.#refusals.why(this.url) ?? `no gateway answers at ${this.url}`);
      if (this.state !== 'connecting') return;
      const token = toBytes(await this.#token.get(tokenMs));
      if (this.state !== 'connecting') return;
      const hello = encode.hello({ instance: this.instance, token, agent, guest: this.#guest?.token(token.length > 0) });
      const socket = this.#open(this.url);
      connection = new Connection({
        url: this.url, socket, env: this.env, hello, helloMs, pingMs,
        openMs: this.urls.length > 1 ? OPEN_MS * (1 + this.backoff.attempt) : helloMs,
        onWelcome: (w) => this.#welcomed(connection, w),
        onFrame: (f) => this.#frame(connection, f),
        onEnd: (end) => this.#ended(connection, end),
      });
      this.#connection = connection;
    } catch (err) {
      this.#tryLater({ why: String(err?.message ?? err), code: 1006, text: '' });
      this.#refuse();
    }
  }

  #open(url) {
    try {
      return new this.WebSocket(url, SUBPROTOCOL);
    } catch (err) { // no further attempt would work
      this.#refusals.refused(url, `${url}: ${err.message}`);
      throw err;
    }
  }

  // If every gateway refuses this page, fails all requests that wait for a connection.
  #refuse() {
    if (this.state === 'open' || this.state === 'closed' || !this.#refusals.all) return;
    const err = this.#refusal;
    for (const room of [...this.#rooms]) if (room.state === 'joining') this.#turnAway(room, err);
    for (const ref of [...this.#lists.keys()]) this.#listed(ref, null, err);
    for (const w of [...this.#watches]) w.failed(err);
    this.emit('error', err);
  }

  // Ends a membership for this page. A reload can still resume it.
  #turnAway(room, err) {
    room._memo = null;
    room._over(err.code, err.text);
  }

  get #refusal() { return new LimpetError(108, this.#refusals.why(this.url)); }

  #welcomed(connection, welcome) {
    if (this.#guest?.welcomed(welcome.guest) === false) { connection.end('another tab has become the guest first'); return; }
    this.state = 'open';
    this.user = welcome.user;
    this.gateway = welcome.gateway;
    this.inputLimit = welcome.inputLimit;
    this.openedAt = this.env.now();
    this.#refusals.admitted(connection.url);
    this.#probes.welcomed(connection.url);
    this.#addresses.reset();
    this.emit('open', { gateway: welcome.gateway, url: connection.url });
    for (const room of this.#rooms) this.#request(room);
    for (const { query } of [...this.#lists.values()]) this.#askList(query);
    for (const w of this.#watches) w.ask();
  }

  // Sends a room's request, unless the same room is still being joined or left.
  #request(room) {
    if (this.state !== 'open') return;
    const all = [...this.#rooms], earlier = all.slice(0, all.indexOf(room));
    room._inLine = earlier.some((r) => r._blocks(room));
    room._overlaps = earlier.some((r) => r.kind === room.kind && r._unsettled);
    if (room._inLine) return;
    const bytes = room._request(this.#nextRef());
    if (bytes) this.#connection.send(bytes);
  }

  #goOn() { for (const room of this.#rooms) if (room._inLine) this.#request(room); }

  #ended(connection, end) {
    if (connection !== this.#connection) return;
    this.#connection = null;
    this.env.clearTimeout(this.#leaving);
    if (this.state === 'closed') return;
    if (this.state === 'open' && this.env.now() - this.openedAt > STABLE_MS) this.backoff.reset();
    const wasOpen = this.state === 'open';
    if (isFinalClose(end.code)) {
      this.#finish(connection.told?.code === end.code ? connection.told : new LimpetError(end.code, end.text));
      return;
    }
    if (!connection.opened) this.#probes.failed(connection.url);
    if (connection.told && !connection.welcome) { // such as too many new guests
      this.#goAwayIn = connection.told.retryMs ? this.backoff.after(connection.told.retryMs) : null;
      end = { ...end, why: connection.told.text };
    }
    this.#tryLater(connection.opened ? end : { ...end, why: this.#refusals.why(connection.url) ?? end.why });
    if (!connection.opened) this.#refusals.ask(connection.url).then(() => this.#refuse());
    if (wasOpen) this.emit('dropped', end);
    for (const w of this.#watches) w.dropped();
    for (const room of [...this.#rooms]) this.#roomDropped(room, end);
  }

  // A create whose answer is lost is not repeated: the room may have been created.
  #roomDropped(room, end) {
    if (room.state === 'joining' && room._ref && room._mode === 'create' && !room._token) {
      room._over(204, 'the connection was lost before the response arrived');
    } else room._dropped(end);
  }

  #tryLater(end) {
    if (this.state === 'closed') return;
    this.state = 'waiting';
    this.#why = end.why;
    const ms = this.#goAwayIn ?? this.backoff.next();
    this.#goAwayIn = null;
    this.emit('waiting', { ...end, ms });
    this.#retry = this.env.setTimeout(() => this.#connect(), ms);
  }

  #goAwayIn = null;
  #leaving = null;

  // The gateway names a time and a spread. The client draws a moment in the spread, and then connects to
  // another gateway without a further wait.
  #goAway(connection, f) {
    const ms = f.afterMs + Math.floor(this.env.random() * f.spreadMs);
    this.emit('goaway', { ms });
    this.env.clearTimeout(this.#leaving);
    this.#leaving = this.env.setTimeout(() => {
      if (connection !== this.#connection) return;
      this.#goAwayIn = 0;
      connection.end('the gateway is shutting down', 4000);
    }, ms);
  }

  #frame(connection, f) {
    if (connection !== this.#connection) return;
    switch (f.type) {
      case Type.Joined: this.#byRef(f.ref)?._joined(f, this.gateway); break;
      case Type.Led: (this.#byRef(f.ref) ?? this.#byHandle(f.handle))?._lead(f); break;
      case Type.Rooms: this.#listed(f.ref, f); break;
      case Type.Page: this.#paged(f); break;
      case Type.Notice: this.#notice(f); break;
      case Type.GoAway: this.#goAway(connection, f); break;
      case Type.Error: this.#error(connection, f); break;
      default: this.#byHandle(f.handle)?._frame(f);
    }
  }

  #byRef(ref) { for (const r of this.#rooms) if (ref !== 0 && r._ref === ref) return r; return null; }
  #byHandle(handle) { for (const r of this.#rooms) if (r._handle === handle) return r; return null; }

  // What everybody is told, each room tells as well: a page listens to its room or to the client.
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
      if (this.#lists.has(f.ref)) { this.#listed(f.ref, null, err); return; }
      const watch = this.#watching(f.ref);
      if (watch) { watch.refused(err); return; }
      this.#byRef(f.ref)?._refused(f.code, f.text, f.retryMs, (ms) => this.backoff.after(ms));
    } else if (f.handle !== 0) this.#byHandle(f.handle)?._frame(f);
    else if (isFinalClose(f.code)) connection.told = err; // why it is about to be closed, in full
    else {
      if (!connection.welcome) connection.told = err;
      else if (isRetryable(f.code)) connection.rest(f.retryMs);
      this.emit('error', err);
    }
  }

  #listed(ref, f, err) {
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

  #paged(f) {
    if (this.#lists.has(f.ref)) this.#listed(f.ref, f);
    else this.#watching(f.ref)?.page(f);
  }

  #finish(err) {
    this.state = 'closed';
    this.#over = err;
    this.env.clearTimeout(this.#retry);
    this.env.clearTimeout(this.#leaving);
    this.#unwatch();
    const connection = this.#connection;
    this.#connection = null;
    connection?.end('closed');
    for (const ref of [...this.#lists.keys()]) this.#listed(ref, null, err);
    for (const w of this.#watches) { w.dropped(); w.failed(err); }
    this.#watches.clear();
    for (const room of [...this.#rooms]) this.#turnAway(room, err);
    this.emit('closed', { code: err.code, reason: err.reason, text: err.text, retryMs: err.retryMs });
  }

  #saveAll() { for (const room of this.#rooms) room.save(); }
}
