// React hooks. Only this module needs React.
import { createContext, createElement, useCallback, useContext, useEffect, useMemo, useRef, useState, useSyncExternalStore } from 'react';
import { soon } from './globals.js';
import { connect as connectToPage, LimpetError } from './limpet.js';

/** @typedef {import('./limpet.js').Client} Client */
/** @typedef {import('./limpet.js').JoinOptions} JoinOptions */
/** @typedef {import('./limpet.js').Room<any>} Room */
/** @typedef {{state: string, room: Room | null, error: LimpetError | null, rejoin: () => void, full?: boolean, refusal?: string, status?: string}} Seen a membership as components see it */
/** @typedef {import('./react.js').Rooms} Rooms */

const IDLE_MS = 5_000; // until an unused connection closes: another component may need it, and leaves must be sent
const BAD_REQUEST = 101;
/** @type {Seen} */
const JOINING = { state: 'joining', room: null, error: null, rejoin: () => {} };
/** @type {Rooms} */
const NO_ROOMS = { rooms: null, error: null };

/** Converts a programming error, such as an invalid URL, into a rejection. @param {any} err @returns {LimpetError} */
const toLimpetError = (err) => (err instanceof LimpetError ? err : new LimpetError(BAD_REQUEST, err?.message));

/** The part of AbortController and AbortSignal that a join uses. Some platforms lack them. */
class Cancellation {
  /** @type {Set<() => void>} */
  #listeners = new Set();
  aborted = false;

  /** @param {'abort'} _ @param {() => void} fn */
  addEventListener(_, fn) { this.#listeners.add(fn); }

  /** @param {'abort'} _ @param {() => void} fn */
  removeEventListener(_, fn) { this.#listeners.delete(fn); }

  abort() {
    this.aborted = true;
    for (const fn of this.#listeners) fn();
  }
}

/** Owns a client for as long as components need it. */
class Connection {
  #connect;
  /** @type {Client | undefined} */
  #client;
  #users = 0;
  /** @type {any} */
  #idle;
  /** By the arguments of the join. @type {Map<string, Membership>} */
  memberships = new Map();
  /** Called when a new client replaces one that has closed. @type {Set<() => void>} */
  renewed = new Set();

  /** @param {() => Client} connect */
  constructor(connect) { this.#connect = connect; }

  /** The client. It is replaced if it has closed, for example because of an invalid token. */
  get client() {
    if (this.#client?.state !== 'closed') return this.#client ??= this.#connect();
    this.#client = this.#connect();
    if (this.#client.state !== 'closed') for (const notify of [...this.renewed]) soon(notify);
    return this.#client;
  }

  /** Keeps the client open. Returns a function that releases it. */
  use() {
    clearTimeout(this.#idle);
    this.#users += 1;
    return () => {
      this.#users -= 1;
      if (this.#users === 0) this.#idle = setTimeout(() => { this.#client?.close(); this.#client = undefined; }, IDLE_MS);
    };
  }
}

/** A membership that components share, from when the first one mounts until the last one unmounts. */
class Membership {
  /** Each component's change callback and options. @type {Map<() => void, () => JoinOptions>} */
  #users = new Map();
  #cancellation = new Cancellation();
  #connection;
  #join;
  seen = JOINING;

  /** @param {Connection} connection @param {(client: Client, options: JoinOptions) => Promise<Room>} join */
  constructor(connection, join) {
    this.#connection = connection;
    this.#join = join;
    this.#cancellation.addEventListener('abort', connection.use());
    soon(() => this.#begin()); // by then all components of a render have subscribed
  }

  /** @param {() => void} changed @param {() => JoinOptions} options @param {() => void} ended */
  add(changed, options, ended) {
    this.#users.set(changed, options);
    return () => {
      this.#users.delete(changed);
      soon(() => { // by then StrictMode has remounted, or another component has subscribed
        if (this.#users.size > 0 || this.#cancellation.aborted) return;
        ended();
        this.#cancellation.abort();
      });
    };
  }

  async #begin() {
    const signal = this.#cancellation;
    if (this.#users.size === 0) return;
    try {
      const options = [...this.#users.values()].map((of) => of());
      const { client } = this.#connection;
      const stop = client.on('full', () => this.#show({ ...JOINING, full: true }));
      const stopWaiting = client.on('waiting', ({ text }) => { if (text) this.#show({ ...JOINING, refusal: text }); });
      const room = await this.#join(client, Object.assign({}, ...options, { signal })).finally(() => { stop(); stopWaiting(); });
      const show = (/** @type {LimpetError | null} */ error = null) => this.#show({ state: room.state, status: room.status, room, error, rejoin: this.#rejoin });
      room.on('status', () => { if (room.state !== 'left') show(); });
      room.on('led', () => show());
      room.on('left', ({ code, text }) => show(new LimpetError(code, text)));
      show();
      signal.addEventListener('abort', () => room.stepAway());
      if (signal.aborted) room.stepAway();
    } catch (err) {
      this.#show({ state: 'refused', room: null, error: toLimpetError(err), rejoin: this.#rejoin });
    }
  }

  #rejoin = () => {
    if (!this.seen.error) return;
    this.#show(JOINING);
    this.#begin();
  };

  /** @param {Seen} seen */
  #show(seen) {
    this.seen = seen;
    for (const changed of [...this.#users.keys()]) changed();
  }
}

const Context = createContext(new Connection(() => connectToPage()));

/** @param {{connect: () => Client, children?: import('react').ReactNode}} props */
export function LimpetProvider({ connect, children }) {
  const [connection] = useState(() => new Connection(connect));
  return createElement(Context.Provider, { value: connection }, children);
}

/** Returns a function that returns the most recently rendered value. @template T @param {T} value */
function useLatest(value) {
  const latest = useRef(value);
  useEffect(() => { latest.current = value; });
  return useCallback(() => latest.current, []);
}

/** @param {string} kind @param {string} [name] @param {JoinOptions} [options] @returns {any} */
export function useRoom(kind, name, options = {}) {
  const connection = useContext(Context), latest = useLatest(options);
  const key = JSON.stringify([kind, name, options.mode, options.filter]);
  const follow = useCallback((/** @type {() => void} */ changed) => {
    const { memberships } = connection;
    let membership = memberships.get(key);
    if (!membership) {
      membership = new Membership(connection, (client, joinOptions) => client.join(kind, name, joinOptions));
      memberships.set(key, membership);
    }
    return membership.add(changed, latest, () => memberships.delete(key));
  }, [connection, key]);
  return useSyncExternalStore(follow, () => connection.memberships.get(key)?.seen ?? JOINING, () => JOINING);
}

/** @param {Room | null | undefined} room @param {(shared: any) => any} [pick] @returns {any} */
export function useShared(room, pick) {
  const last = useRef(undefined);
  const look = useMemo(() => {
    /** @type {any} */
    let from, picked = last.current;
    return () => {
      if (!room) return undefined;
      const shared = room.snapshot();
      if (shared !== from) {
        const now = pick ? pick(shared) : shared;
        if (!same(now, picked)) picked = now;
        from = shared;
      }
      return picked;
    };
  }, [room, pick]);
  const shared = useSyncExternalStore(room?.follow ?? never, look, look);
  useEffect(() => { last.current = shared; });
  return shared;
}

const never = () => () => {};

/**
 * Reports whether two values are deeply equal. Anything but plain data is compared by identity.
 * @param {any} a @param {any} b @returns {boolean}
 */
function same(a, b) {
  if (Object.is(a, b)) return true;
  const of = a && b && typeof a === 'object' && Object.getPrototypeOf(a);
  if (!of || of !== Object.getPrototypeOf(b)) return false;
  if (of === Map.prototype || of === Set.prototype) return same([...a], [...b]);
  if (of !== Array.prototype && of !== Object.prototype) return false;
  const names = Object.keys(a);
  return names.length === Object.keys(b).length && names.every((name) => name in b && same(a[name], b[name]));
}

/** @param {Room | null | undefined} room @param {any} event @param {(value: any) => void} fn */
export function useRoomEvent(room, event, fn) {
  const latest = useLatest(fn);
  useEffect(() => room?.on(event, (value) => latest()(value)), [room, event]);
}

/** @param {string} kind @param {import('./limpet.js').ListOptions} [options] @returns {Rooms} */
export function useRooms(kind, options = {}) {
  const connection = useContext(Context), asked = JSON.stringify([kind, options]);
  const [seen, setSeen] = useState({ asked, page: NO_ROOMS }), [turn, setTurn] = useState({});
  useEffect(() => {
    const done = connection.use(), show = (/** @type {Rooms} */ page) => setSeen({ asked, page });
    let stop = never();
    try {
      stop = connection.client.watch(kind, options, (list) => show({ ...list, error: null }), (error) => show({ rooms: null, error }));
    } catch (err) {
      show({ rooms: null, error: toLimpetError(err) });
    }
    const again = () => setTurn({});
    connection.renewed.add(again);
    return () => { connection.renewed.delete(again); stop(); done(); };
  }, [connection, asked, turn]);
  return seen.asked === asked ? seen.page : NO_ROOMS;
}
