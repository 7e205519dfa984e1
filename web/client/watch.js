import { encode, fromBytes, toBytes } from './codec.js';
import { isRetryable } from './codes.js';

const MIN_RETRY_MS = 500;

/** Encodes a filter; no filter gives no bytes. */
export function filterBytes(filter) {
  return filter && Object.keys(filter).length > 0 ? toBytes(filter) : new Uint8Array(0);
}

/** Decodes a page of rooms. */
export function roomList(f) {
  const rooms = f.json.length ? JSON.parse(fromBytes(f.json)) ?? [] : [];
  return { rooms, asked: f.asked, answered: f.answered, covered: f.covered / 1000, next: f.next };
}

/** Keeps a page of rooms up to date, across reconnects. It is private to the client. */
export class Watch {
  #link; // {env, send, nextRef, forget}
  #query;
  #rooms = new Map();
  #retry = null;

  constructor(link, kind, { most = 0, after = '', filter } = {}, show, failed) {
    this.#link = link;
    this.#query = { watch: 1, kind, most, after, filter: filterBytes(filter) };
    encode.browse({ ref: 0, ...this.#query }); // an invalid query throws here
    this.ref = 0;
    this.show = show;
    this.failed = failed ?? (() => {});
  }

  /** Subscribes on the current connection. */
  subscribe() {
    this.#link.env.clearTimeout(this.#retry);
    this.ref = this.#link.nextRef();
    this.#link.send(encode.browse({ ref: this.ref, ...this.#query }));
  }

  page(f) {
    const { rooms, ...page } = roomList(f);
    if (!f.update) this.#rooms.clear();
    for (const { gone, ...room } of rooms) {
      if (gone) this.#rooms.delete(room.room);
      else this.#rooms.set(room.room, room);
    }
    this.show({ rooms: [...this.#rooms.values()].sort((a, b) => (a.room < b.room ? -1 : 1)), ...page });
  }

  refused(err) {
    this.ref = 0;
    if (isRetryable(err.code)) this.#retry = this.#link.env.setTimeout(() => this.subscribe(), Math.max(err.retryMs, MIN_RETRY_MS));
    else this.#link.forget(this);
    this.failed(err); // last: it may stop the watch
  }

  /** Handles the loss of the connection. The client subscribes again on the next one. */
  dropped() {
    this.#link.env.clearTimeout(this.#retry);
    this.ref = 0;
  }

  stop() {
    if (this.ref !== 0) this.#link.send(encode.quit({ ref: this.ref }));
    this.dropped();
    this.#link.forget(this);
  }
}
