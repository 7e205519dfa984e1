// The frames of limpet.v1, as specified in docs/reference/protocol.md: a type byte, then big-endian fields. 64-bit
// fields are plain numbers, because the protocol's counters stay below 2^53. Larger values are rejected.

import * as Type from './frame-types.js';
import { parseJSON } from './json.js';
import { payloadOf } from './payload.js';
import { decodeText, encodeText } from './utf8.js';

export { Type };

export const SUBPROTOCOL = 'limpet.v1';
export const MINOR = 6, MIN_MINOR = 5;

export const Mode = Object.freeze({ join: 0, create: 1, joinOrCreate: 2, any: 3, spectate: 4 });
export const How = Object.freeze(['joined', 'resumed', 'gap', 'rewound']);

const TWO32 = 2 ** 32;
const NONE = new Uint8Array(0);

/** Writes the fields of one frame. `long` is the total size of those that may exceed 255 bytes. */
class Writer {
  constructor(type, long = 0) {
    this.buffer = new Uint8Array(1024 + long);
    this.view = new DataView(this.buffer.buffer);
    this.at = 0;
    this.u8(type);
  }
  get bytes() { return this.buffer.subarray(0, this.at); }
  u8(v) { this.view.setUint8(this.at, v); this.at += 1; return this; }
  u16(v) { this.view.setUint16(this.at, v); this.at += 2; return this; }
  u32(v) { this.view.setUint32(this.at, v); this.at += 4; return this; }
  u64(v) {
    if (!Number.isSafeInteger(v) || v < 0) throw new RangeError(`${v} does not fit a u64 field here: want 0 to 2^53-1`);
    return this.u32(Math.floor(v / TWO32)).u32(v % TWO32);
  }
  raw(b) { this.buffer.set(b, this.at); this.at += b.length; return this; }
  str8(s) {
    const b = encodeText(s);
    if (b.length > 255) throw new RangeError(`text of ${b.length} bytes: want at most 255`);
    return this.u8(b.length).raw(b);
  }
  bytes16(b) {
    if (b.length > 65535) throw new RangeError(`field of ${b.length} bytes: want at most 65535`);
    return this.u16(b.length).raw(b);
  }
  joinKey(id, flags) { return id.some(Boolean) ? this.raw(id).u8(flags) : this; }
}

/** Reads the fields of one frame, and throws if it is truncated. */
class Reader {
  constructor(bytes) {
    this.bytes = bytes;
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    this.at = 0;
  }
  u8() { const v = this.view.getUint8(this.at); this.at += 1; return v; }
  u16() { const v = this.view.getUint16(this.at); this.at += 2; return v; }
  u32() { const v = this.view.getUint32(this.at); this.at += 4; return v; }
  u64() {
    const v = this.u32() * TWO32 + this.u32();
    if (v > Number.MAX_SAFE_INTEGER) throw new RangeError('u64 field above 2^53-1');
    return v;
  }
  get left() { return this.bytes.length - this.at; }
  take(n) {
    if (this.at + n > this.bytes.length) throw new RangeError('frame ends inside a field');
    const b = this.bytes.subarray(this.at, this.at + n);
    this.at += n;
    return b;
  }
  str8() { return fromBytes(this.take(this.u8())); }
  str16() { return fromBytes(this.take(this.u16())); }
  bytes16() { return this.take(this.u16()).slice(); }
  rest() { return this.take(this.left); }
}

/** Encodes data or a token; undefined and null give no bytes. */
export const toBytes = (data) => (data === undefined || data === null ? NONE : payloadOf(data));

export const fromBytes = (b) => decodeText(b).replace(/^\ufeff/, '');

/** A payload from a room. `bytes` may be retained. */
export class Payload {
  constructor(bytes, fields) { this.bytes = bytes; Object.assign(this, fields); }
  get text() { return fromBytes(this.bytes); }
  get json() { return this.bytes.length === 0 ? undefined : parseJSON(this.text); }
}

// Frames that a client sends.
export const encode = {
  hello({ minor = MINOR, instance, token = NONE, agent = '', guest = '' }) {
    const w = new Writer(Type.Hello, token.length).u8(minor).raw(instance).bytes16(token).str8(agent);
    return (guest ? w.str8(guest) : w).bytes;
  },
  join: ({ ref, mode, kind, name = '', data = NONE, id = NONE, flags = 0 }) =>
    new Writer(Type.Join, data.length).u32(ref).u8(mode).str8(kind).str8(name).bytes16(data).joinKey(id, flags).bytes,
  settings: ({ ref, id, name, part }) => new Writer(Type.Settings, part.length).u32(ref).raw(id).str8(name).raw(part).bytes,
  resume({ ref, token, epoch, seq, data = NONE, stateEpoch = 0, version = 0 }) {
    const w = new Writer(Type.Resume, token.length + data.length).u32(ref).bytes16(token).u64(epoch).u64(seq).bytes16(data);
    return (stateEpoch ? w.u64(stateEpoch).u64(version) : w).bytes;
  },
  input: ({ handle, n, payload }) => new Writer(Type.Input, payload.length).u32(handle).u64(n).raw(payload).bytes,
  request: ({ handle, n, answered, payload }) =>
    new Writer(Type.Request, payload.length).u32(handle).u64(n).u64(answered).raw(payload).bytes,
  timed: ({ view, input }) => new Writer(Type.Timed, input.length).u64(view).raw(input).bytes,
  ages: ({ handle, list }) => new Writer(Type.Ages, list.length).u32(handle).raw(list).bytes,
  echo: ({ handle, nonce }) => new Writer(Type.Echo).u32(handle).u32(nonce).bytes,
  skip: ({ handle, from, to }) => new Writer(Type.Skip).u32(handle).u64(from).u64(to).bytes,
  leave({ handle, n, givesUp }) {
    const w = new Writer(Type.Leave).u32(handle).u64(n);
    return (givesUp ? w.u8(1) : w).bytes;
  },
  ping: ({ echo }) => new Writer(Type.Ping).u64(echo).bytes,
  find: ({ ref, kind, filter = NONE, data = NONE, id = NONE, flags = 0 }) =>
    new Writer(Type.Find, filter.length + data.length).u32(ref).str8(kind).bytes16(filter).bytes16(data).joinKey(id, flags).bytes,
  browse: ({ ref, watch = 0, most = 0, kind, after = '', filter = NONE }) =>
    new Writer(Type.Browse, filter.length).u32(ref).u8(watch ? 1 : 0).u16(most).str8(kind).str8(after).bytes16(filter).bytes,
  quit: ({ ref }) => new Writer(Type.Quit).u32(ref).bytes,
};

/** Encodes the list of an ages frame. @param {{n: number, ms: number}[]} ages */
export function listAges(ages) {
  const w = new Writer(Type.Ages, 12 * ages.length);
  for (const { n, ms } of ages) w.u64(n).u32(Math.min(Math.max(Math.round(ms), 0), TWO32 - 1));
  return w.bytes.subarray(1);
}

function attach(r) {
  const how = r.u8(), host = r.str8();
  return {
    how: How[how] ?? 'rewound', host, epoch: r.u64(), incarnation: r.u64(), seq: r.u64(), count: r.u64(),
    applied: r.u64(), durable: r.u64(), from: r.u64(), to: r.u64(),
  };
}

const shares = (r) => r.left > 0 && r.u8() === 1;

const decoders = {
  [Type.Welcome]: (r) => ({
    minor: r.u8(), heartbeat: r.u32(), inputLimit: r.u32(), gateway: r.str8(), frameRate: r.u32(), byteRate: r.u32(), user: r.str8(), guest: r.str8(),
  }),
  [Type.Joined]: (r) => ({
    ref: r.u32(), handle: r.u32(), kind: r.str8(), name: r.str8(), member: r.u64(), ...attach(r), token: r.bytes16(),
    shares: shares(r),
  }),
  [Type.Message]: (r) => ({ handle: r.u32(), seq: r.u64(), payload: r.rest() }),
  [Type.Latest]: (r) => ({ handle: r.u32(), key: r.u32(), payload: r.rest() }),
  [Type.Ephemeral]: (r) => ({ handle: r.u32(), payload: r.rest() }),
  [Type.Ack]: (r) => ({ handle: r.u32(), applied: r.u64(), durable: r.u64(), count: r.u64() }),
  [Type.Expect]: (r) => ({ handle: r.u32(), next: r.u64() }),
  [Type.Attached]: (r) => ({ handle: r.u32(), ...attach(r), token: r.bytes16(), shares: shares(r) }),
  [Type.Waiting]: (r) => ({ handle: r.u32(), code: r.u16(), forMs: r.u32() }),
  [Type.Failed]: (r) => ({ handle: r.u32(), n: r.u64(), code: r.u16(), text: r.str16() }),
  [Type.Skipped]: (r) => ({ handle: r.u32(), from: r.u64(), to: r.u64() }),
  [Type.Store]: (r) => ({ handle: r.u32(), running: r.u8() !== 0 }),
  [Type.Left]: (r) => ({ handle: r.u32(), code: r.u16(), text: r.str16() }),
  [Type.Error]: (r) => ({ ref: r.u32(), handle: r.u32(), code: r.u16(), retryMs: r.u32(), text: r.str16() }),
  [Type.Pong]: (r) => ({ echo: r.u64() }),
  [Type.GoAway]: (r) => ({ afterMs: r.u32(), spreadMs: r.u32() }),
  [Type.Page]: (r) => ({
    ref: r.u32(), update: r.u8() !== 0, asked: r.u16(), answered: r.u16(), covered: r.u16(), next: r.str8(), json: r.rest(),
  }),
  [Type.State]: (r) => {
    const handle = r.u32(), flags = r.u8();
    return { handle, flags, version: flags & 1 ? 0 : r.u64(), body: r.rest() };
  },
  [Type.Owed]: (r) => ({ handle: r.u32() }),
  [Type.Answer]: (r) => ({ handle: r.u32(), n: r.u64(), code: r.u16(), payload: r.rest() }),
  [Type.Led]: (r) => ({ ref: r.u32(), handle: r.u32(), kind: r.str8(), name: r.str8(), token: r.bytes16() }),
  [Type.Notice]: (r) => ({ handle: r.u32(), text: r.str16() }),
  [Type.Probe]: (r) => ({ handle: r.u32(), nonce: r.u32() }),
  [Type.Update]: (r) => ({ current: r.str8(), page: r.str8() }),
  [Type.Paused]: (r) => ({ handle: r.u32(), paused: r.u8() !== 0 }),
  [Type.Timing]: (r) => ({ handle: r.u32(), ticks: r.u8() !== 0, asks: r.u8() !== 0 }),
};

/**
 * Decodes a gateway's frame to {type, ...fields}. Returns null for an unknown type, which the receiver ignores.
 * Payloads alias the message.
 */
export function decode(message) {
  const bytes = message instanceof Uint8Array ? message : new Uint8Array(message);
  if (bytes.length === 0) throw new RangeError('empty frame');
  const r = new Reader(bytes);
  const type = r.u8();
  const fields = decoders[type];
  return fields ? { type, ...fields(r) } : null;
}
