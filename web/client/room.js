import { encode, Mode, Payload, toBytes } from './codec.js';
import * as Type from './frame-types.js';
import { codeName, LimpetError, isRetryable } from './codes.js';
import { bindMembers } from './containers.js';
import { deadline } from './deadline.js';
import { getGlobal } from './globals.js';
import { Inputs, VIEW_BYTES } from './inputs.js';
import { PendingJoins } from './joins.js';
import { checkNames } from './names.js';
import { payloadOf } from './payload.js';
import { Sharing } from './sharing.js';
import { Unheard } from './unheard.js';
import { View } from './view.js';

const MAX_JOIN_DATA = 4 << 10;
const FIRST_STATE_MS = 100; // for state behind a gateway that doesn't say whether the room shares
const STATE_MS = 1_000; // the same where it has
const STUCK_MS = 5_000; // without an ack for what was sent: send it again
const EVENTS = ['message', 'latest', 'ephemeral', 'ack', 'dropped', 'resumed', 'moved', 'rewound', 'gap', 'waiting', 'store',
  'failed', 'skipped', 'led', 'notice', 'left', 'error'];
const FORGIVEN_EVERY = 10_000; // ms between requests for full state after missed messages
const SHARES_SINCE = 2; // minor version; so do rooms answer requests
const TIMED_SINCE = 3, SPECTATORS_SINCE = 3;

const equal = (a, b) => a.length === b.length && a.every((v, i) => v === b[i]);

/**
 * One membership of one room. It outlives connections: members whose names
 * start with an underscore belong to the client that made it.
 */
export class Room extends View {
  constructor(link, { kind, name, mode, filter, data, memo, saved, limits }) {
    super(EVENTS, link); // {send, queue, request, env, minor, rtt, inputLimit, reconnect, forget, settled, why}
    bindMembers(this);
    this.kind = kind;
    this.name = name;
    this.member = 0;
    this.state = 'joining'; // then 'joined', 'dropped' in between, 'left' at the end
    this.host = '';
    this.epoch = 0;
    this.incarnation = 0;
    this.storeRunning = true;
    this._mode = mode;
    this._filter = filter ?? new Uint8Array(0);
    this._data = toBytes(data);
    if (this._data.length > MAX_JOIN_DATA) throw new RangeError(`join data of ${this._data.length} bytes: want at most ${MAX_JOIN_DATA}`);
    encode.join({ ref: 0, mode: 0, kind, name }); // an invalid request throws here, not at each connection
    encode.find({ ref: 0, kind, filter: this._filter });
    checkNames(kind, name, mode);
    this._memo = memo;
    this._limits = limits;
    this._inputs = new Inputs(limits);
    this._at = { epoch: 0, seq: 0 }; // the last reliable message delivered
    this._got = 0; // the last one received: it may wait for its state
    this._count = 0;
    this._token = null;
    this._ref = 0; // of the request under way
    this._overlaps = false; // that request was sent while another room of the kind was being joined or left
    this._handle = null;
    this._expected = { n: 0, at: -Infinity };
    this._forgiven = -Infinity;
    this._fresh = false;
    this._joins = new PendingJoins();
    this._sharers = 0; // joins that received this room in the current turn
    this._unheard = new Unheard();
    this._holding = null; // the timer that will deliver waiting events; 0 until whoever awaits the join has the room
    this._begun = false; // then it has it
    this._sharing = new Sharing((event, value) => this._deliver(event, value));
    this.shared = this._sharing.shown;
    this._next = null; // where the room has led the member, until that shows its state
    this._said = { kind, name, _data: this._data }; // what the page asked for, in case a saved membership is over
    if (saved) this._restore(saved);
  }

  // Vue makes no proxy of an object with a tag of its own.
  get [Symbol.toStringTag]() { return 'LimpetRoom'; }

  get id() { return `${this.kind}/${this.name}`; }
  get seq() { return this._at.seq; }
  get applied() { return this._inputs.applied; }
  get durable() { return this._inputs.durable; }
  /** The number that the next send will take. */
  get nextInput() { return this._inputs.next; }
  /** How many inputs are kept because they are not durable yet. */
  get kept() { return this._inputs.kept.length; }

  /** Sends one input and returns its number. While there is no connection it is kept and sent later. */
  send(data, { latest, viewTime } = {}) {
    const view = this._viewTime(viewTime);
    const payload = this._payload(arguments.length === 0 ? '' : data, this._link.inputLimit - (view ? VIEW_BYTES : 0));
    const n = this._inputs.push(payload, { latest, view });
    this._predict(n, data, payload);
    this._pump();
    return n;
  }

  /** Sends an input that the room answers. Resolves with the answer, or rejects with why there is none. */
  request(data, { viewTime } = {}) {
    return new Promise((resolve, reject) => {
      const view = this._viewTime(viewTime);
      const payload = this._payload(data, this._link.inputLimit - 8 - (view ? VIEW_BYTES : 0));
      this._inputs.requests.add(this._inputs.push(payload, { request: true, view }), resolve, reject);
      this._pump();
    });
  }

  _payload(data, most) {
    if (this.state === 'left' || this._leaving) throw new LimpetError(300, 'the membership has ended');
    if (this._mode === 'spectate') throw new LimpetError(108, 'spectators cannot send');
    const payload = payloadOf(data);
    if (payload.length > most) throw new RangeError(`input of ${payload.length} bytes: want at most ${most}`);
    return payload;
  }

  /** Ends the membership; resolves when the room has confirmed it. */
  leave() {
    if (this.state === 'left') return Promise.resolve();
    if (this._sharers > 1) { // another join received the same room in this turn, and keeps it
      this._sharers -= 1;
      return Promise.resolve();
    }
    if (!this._leaving) {
      this._leaving = new Promise((resolve) => { this.once('left', resolve); });
      this._memo?.clear();
      if (this._token) { this._inputs.pushLeave(); this._pump(); } else this._over(300, '');
    }
    return this._leaving;
  }

  /** Listens. Events that waited for a listener are delivered in the next turn, in order. */
  on(event, fn) {
    const off = super.on(event, fn);
    if (this._unheard.size > 0 || this._unheard.lost) this._hold();
    return off;
  }

  /** Delivers an event, or keeps it until somebody listens. */
  emit(event, value) {
    this._unheard.syncs = this._holding !== null;
    if (this._holding === null && this.listens(event)) super.emit(event, value);
    else if (this._holding !== null || this._unheard.waits(event, value)) this._unheard.add(event, value);
  }

  // Events wait for the next turn, so that all listeners added in this one hear them in order.
  _hold() { this._holding ??= this._link.env.setTimeout(() => this._release(), 0); }

  _release() {
    this._holding = null;
    this._unheard.release((event) => this.listens(event), (event, value) => super.emit(event, value));
    if (this._unheard.lost && this.listens('message')) {
      this._unheard.lost = false;
      this._renew('too many messages arrived before a listener was added');
    }
    if (this._sharers === 0) return;
    this._sharers = 0;
    this._link.settled(this);
  }

  /** Adds a join that waits for this membership. Resolves with the room. */
  _join({ signal, timeout }) {
    return this._joins.add({ signal, timeout, env: this._link.env, why: () => this._link.why, cancelled: () => this._abandon() });
  }

  // Ends a membership that no join waits for any more. A request that was sent is left to its answer,
  // which another join may use.
  _abandon() {
    if (this.member !== 0 && !this._begun && this._joins.size === 0) this.leave();
    if (this.state !== 'joining' || this._joins.size > 0 || this._ref !== 0) return false;
    this._stopTimers();
    this.state = 'left';
    this._link.forget(this);
    return true;
  }

  // Reports whether another join asks for the same, and can share this membership. Two joins with mode any
  // are for two rooms.
  _shares(other) {
    return !this._begun && this.state !== 'left' && !this._leaving && this._said.kind === other.kind && this._said.name === other._said.name && this._mode === other._mode &&
      this._memo?.storage === other._memo?.storage && equal(this._said._data, other._said._data) && equal(this._filter, other._filter) &&
      (this._mode !== 'any' || this._joins.size === 0);
  }

  // Reports whether a join of the same room has to wait because this one is being joined or left.
  _blocks(other) {
    return other.state === 'joining' && this.id === other.id && this.name !== '' && this._memo?.storage === other._memo?.storage && this._unsettled;
  }

  get _unsettled() { return !this._begun || this._sharers > 0 || this._leaving !== undefined; }

  _restore(saved) {
    this._token = saved.token;
    this._data = saved.data;
    this.name = saved.name;
    if (saved.at) this._at = saved.at;
  }

  // The request that (re)opens this membership on a new connection; null if the gateway can't take it.
  _request(ref) {
    const { _data: data, kind, name } = this;
    this._ref = ref;
    if (this._mode === 'spectate' && this._link.minor < SPECTATORS_SINCE) { // it would reject a token permanently
      this._refused(203, "the gateway's version does not support spectators", 0, () => STUCK_MS);
      return null;
    }
    if (this._token) return encode.resume({ ref, token: this._token, ...this._at, data, ...this._sharing.at });
    if (this._filter.length === 0) return encode.join({ ref, mode: Mode[this._mode], kind, name, data });
    if (this._link.minor >= 1) return encode.find({ ref, kind, filter: this._filter, data });
    this._over(203, "the gateway's version does not support filters");
    return null;
  }

  // The connection is gone.
  _dropped(end) {
    this._handle = null;
    this._ref = 0;
    this._stopTimers();
    this._sharing.drop();
    this._got = this._at.seq;
    if (this._abandon() || this.state !== 'joined') return;
    this.state = 'dropped';
    this._droppedAt = this._link.env.now();
    this.emit('dropped', end);
  }

  _joined(f, gateway) {
    const first = this.state === 'joining', away = this.state === 'dropped';
    if (this._isStale(f)) return;
    const { kind, name, member } = f;
    if (this._next && !first) this._next = { kind, name, member };
    else Object.assign(this, { kind, name, member, _next: null });
    Object.assign(this, { state: 'joined', _handle: f.handle, _ref: 0 });
    if (first) this._holding = 0;
    else if (away) this.emit('resumed', { ms: Math.round(this._link.env.now() - this._droppedAt), how: f.how, gateway });
    this._attach(f, !first && !this._next);
  }

  // The room has led the member on to another: asks for the membership there, which begins anew. What the last room
  // showed stays until the next one shows its own.
  _lead({ kind, name, token }) {
    this._sharing.goOn();
    this._tellAck();
    this._stopTimers();
    this._inputs.requests.fail(new LimpetError(401, 'the member was transferred before the room responded'));
    this._inputs = new Inputs(this._limits);
    for (const p of this._predictions) p.restart();
    this._diverge(true);
    Object.assign(this, { epoch: 0, incarnation: 0, _at: { epoch: 0, seq: 0 }, _token: token, _handle: null, _next: { kind, name } });
    this._sharing.at = { stateEpoch: 0, version: 0 };
    this.save();
    if (this._leaving) this._inputs.pushLeave();
    this._link.request(this);
  }

  // The next room is there, with its state if it shares any. That may be before the join has resolved.
  _arrive() {
    const from = this.id, next = this._next;
    this._next = null;
    if (!next) return;
    Object.assign(this, next);
    this._transferred();
    this.emit('led', { from, to: this.id });
  }

  // Gives the room to whoever awaits the join. Events wait until they have added listeners.
  _begin() {
    if (this._begun) return;
    this._begun = true;
    this._holding = null;
    this._hold();
    this._sharers = this._joins.resolve(this);
    if (this._sharers === 0) this.leave();
  }

  // Turns away answers of an old owner, or of another room with the same name.
  _isStale(f) {
    const other = this.incarnation !== 0 && f.incarnation !== this.incarnation;
    if (f.epoch >= this.epoch && !other) return false;
    this._link.reconnect(other ? 'another room answered' : 'the room answered with an old epoch');
    return true;
  }

  // Takes over what the room's owner, a new one or the old one again, says about this membership.
  _attach(f, tell) {
    const moved = f.host !== this.host || f.epoch !== this.epoch;
    const before = { host: this.host, epoch: this.epoch };
    // Asked for full state, a room answers as after a restore; in the same epoch that is a gap.
    const how = this._fresh && f.epoch === this.epoch && f.how === 'rewound' ? 'gap' : f.how;
    this._fresh = false;
    Object.assign(this, { host: f.host, epoch: f.epoch, incarnation: f.incarnation });
    if (f.token.length > 0) this._token = f.token;
    const goesOn = f.how === 'resumed' && this._sharing.held.size > 0; // the position is before what is kept back
    this._at = { epoch: f.epoch, seq: goesOn ? this._at.seq : f.seq };
    this._got = f.seq;
    this._count = f.count;
    this._inputs.attach(f.applied, f.durable);
    this._storeRuns(true);
    this._expected = { n: 0, at: -Infinity };
    this.save();
    if (how === 'rewound') this._diverge(false);
    if (tell && moved) this.emit('moved', { host: f.host, epoch: f.epoch, from: before });
    const lost = how === 'joined' && f.from > 0; // messages that were sent while the join was retried
    if (lost || tell && (how === 'rewound' || how === 'gap')) {
      this.emit(lost ? 'gap' : how, { from: f.from, to: f.to, epoch: f.epoch, host: f.host, applied: f.applied });
    }
    this._share(f.shares || this._link.minor < SHARES_SINCE && (this._sharing.shares || !this._begun), f.how === 'resumed');
    this._pump();
  }

  // Waits for the state that follows, if the room shares any. Older gateways don't say whether it does.
  _share(shares, resumed) {
    const ends = this._sharing.attached(shares, resumed);
    if (!shares) this._arrive();
    if (ends) this._tell();
    this._unsure?.();
    if (!shares) this._goOn();
    else if (this._link.minor < SHARES_SINCE) {
      this._unsure = deadline(this._link.env, this._begun ? STATE_MS : FIRST_STATE_MS, () => { if (this._sharing.owed) this._share(false, true); });
    }
  }

  _state(f) {
    const late = this._sharing.owed;
    try {
      if (!this._sharing.take(f, this.epoch)) return;
    } catch (err) {
      this._unreadable(err.message);
      return;
    }
    this._asked = false;
    this._arrive();
    this._show(f.version, late);
    this._goOn();
  }

  // A state can't be read: asks for a whole one, by a resume that names none. If it can't read that either,
  // goes on without until the next one comes.
  _unreadable(why) {
    this.emit('error', new LimpetError(100, why));
    if (this._asked) this._goOn();
    else this._link.reconnect(why);
    this._asked = true;
  }

  // The state is there, or there is none: delivers what waited for it.
  _goOn() {
    this._begin();
    this._sharing.goOn();
    this._at.seq = Math.max(this._at.seq, this._got);
    this._tellAck();
  }

  /** Saves what a reload needs. The client also does so by itself. */
  save() {
    if (!this._token || this._leaving) return;
    const { first } = this._unheard;
    const at = first ? { epoch: first.epoch, seq: first.seq - 1 } : this._at;
    this._memo?.save({ token: this._token, data: this._data, name: this.name, at });
  }

  // A join or a resume was refused.
  _refused(code, text, retryMs, retryIn) {
    this._ref = 0;
    if (this._abandon()) return;
    if (code === 112 && this._mode === 'any' && this._overlaps) { // the user's own room, which may be free soon
      this._retry = this._link.env.setTimeout(() => this._link.request(this), retryIn(100));
      return;
    }
    if (this._token && isRetryable(code)) {
      this._retry = this._link.env.setTimeout(() => this._link.request(this), retryIn(retryMs));
      this.emit('waiting', { code, reason: codeName(code), text, forMs: 0 });
      return;
    }
    if (this.state === 'joining' && this._token) { // a saved membership is over: join with what the page asked for
      Object.assign(this, this._said, { _token: null, _at: { epoch: 0, seq: 0 } });
      this._memo?.clear();
      this._link.request(this);
      return;
    }
    this._over(code, text, retryMs);
  }

  _over(code, text = '', retryMs = 0) {
    this._sharing.goOn();
    this._tellAck();
    if (this.state === 'left') return;
    const err = new LimpetError(code, text, retryMs);
    this._joins.reject(err);
    this.state = 'left';
    this._begun = true;
    this._holding ||= null;
    this._handle = null;
    this._stopTimers();
    this._inputs.requests.fail(err);
    this._memo?.clear();
    this._link.forget(this);
    this.emit('left', { code, reason: err.reason, text });
  }

  _stopTimers() {
    this._unsure?.();
    for (const t of [this._retry, this._resting, this._watching]) this._link.env.clearTimeout(t);
    this._resting = this._watching = null;
  }

  // Queues the room if it has something to send.
  _pump() {
    if (this._due === 0) return;
    this._link.queue(this);
    this._watchAcks();
  }

  /** The size of the next frame; 0 if there is nothing to send now. */
  get _due() { return this._resting || this._handle === null ? 0 : this._inputs.due; }

  /** Returns the next frame, which counts as sent. */
  _take() { return this._encode(this._inputs.take()); }

  // Sends inputs again if no ack comes. A room ignores those that it has.
  _watchAcks() {
    const { _inputs: inputs, _link: { env } } = this;
    if (this._watching || inputs.applied >= inputs.last && inputs.requests.size === 0) return;
    const before = inputs.applied;
    this._watching = env.setTimeout(() => {
      this._watching = null;
      if (inputs.applied === before) inputs.rewind(before + 1);
      this._pump();
      this._watchAcks();
    }, STUCK_MS);
  }

  _rest(ms) {
    if (this._resting) return;
    this._resting = this._link.env.setTimeout(() => { this._resting = null; this._pump(); }, ms);
  }

  _encode({ skip, input }) {
    const handle = this._handle;
    if (skip) return encode.skip({ handle, from: skip[0], to: skip[1] });
    const { n, payload, leave, request, view } = input;
    const timed = (frame) => (view && this._link.minor >= TIMED_SINCE ? encode.timed({ view, input: frame }) : frame);
    if (leave) return encode.leave({ handle, n });
    if (!request) return timed(encode.input({ handle, n, payload }));
    if (this._link.minor >= SHARES_SINCE) return timed(encode.request({ handle, n, answered: this._inputs.requests.answered(n), payload }));
    this._inputs.forget(n);
    this._inputs.requests.fail(new LimpetError(203, "the gateway's version does not support requests"), n, n);
    return encode.skip({ handle, from: n, to: n });
  }

  _frame(f) {
    switch (f.type) {
      case Type.Message: this._message(f); break;
      case Type.Latest: this._say('latest', new Payload(f.payload, { key: f.key, epoch: this.epoch })); break;
      case Type.Ephemeral: this._say('ephemeral', new Payload(f.payload, { epoch: this.epoch })); break;
      case Type.State: this._state(f); break;
      case Type.Owed: this._sharing.owe(); break;
      case Type.Probe: this._link.send(encode.echo(f)); break;
      case Type.Ack: this._ack(f); break;
      case Type.Expect: this._expect(f.next); break;
      case Type.Attached: this._attached(f); break;
      case Type.Waiting: this.emit('waiting', { code: f.code, reason: codeName(f.code), text: '', forMs: f.forMs }); break;
      case Type.Failed:
        if (codeName(f.code) === 'bad_request' && !this.listens('failed')) getGlobal('console')?.warn(`limpet: ${this.id}: ${f.text}`);
        this.emit('failed', { n: f.n, code: f.code, reason: codeName(f.code), text: f.text });
        break;
      case Type.Answer: this._say('answer', { n: f.n, code: f.code, answer: new Payload(f.payload, { epoch: this.epoch }) }); break;
      case Type.Skipped: this._skipped(f.from, f.to); break;
      case Type.Store: this._storeRuns(f.running); break;
      case Type.Left: this._over(f.code, f.text); break;
      case Type.Error: this._error(f); break;
    }
  }

  // Inputs that newer ones have replaced are no loss.
  _skipped(from, to) {
    const { givenUp } = this._inputs;
    if (from > givenUp) return;
    this._inputs.requests.fail(new LimpetError(401, 'the input buffer overflowed and the request was dropped'), from, to);
    this.emit('skipped', { from, to: Math.min(to, givenUp) });
  }

  _storeRuns(running) {
    if (running === this.storeRunning) return;
    this.storeRunning = running;
    this.emit('store', { running });
  }

  _message(f) {
    if (f.seq <= this._got) return;
    this._got = f.seq;
    this._count += 1;
    this._say('message', new Payload(f.payload, { seq: f.seq, epoch: this.epoch }));
  }

  // What the room says waits for the state that it belongs to.
  _say(event, value) {
    this._sharing.say(event, value);
    if (this._sharing.held.lost) this._renew('too many messages arrived before their state');
  }

  _deliver(event, value) {
    if (event === 'message') this._at.seq = value.seq;
    if (event === 'answer') this._inputs.requests.settle(value);
    else this.emit(event, value);
  }

  _ack(f) {
    this._inputs.acknowledge(f.applied, f.durable);
    this._acked = true;
    if (!this._sharing.owed) this._tellAck();
    if (f.count > this._count) this._missed(f.count);
  }

  // Inputs are told of as applied behind the messages that wait for their state.
  _tellAck() {
    if (this._acked) this.emit('ack', { applied: this.applied, durable: this.durable });
    this._acked = false;
  }

  // The room has sent more reliable messages than came: asks for full state, or emits a gap if it has just
  // asked.
  _missed(count) {
    const now = this._link.env.now();
    const missed = count - this._count;
    this._count = count;
    if (now - this._forgiven < FORGIVEN_EVERY) {
      this.emit('gap', { from: 0, to: 0, epoch: this.epoch, host: this.host, applied: this.applied, missed });
      return;
    }
    this._forgiven = now;
    this._renew(`missed ${missed} messages`);
  }

  // Has the room send full state, by a resume that names no message.
  _renew(why) {
    this._fresh = true;
    this._at = { epoch: 0, seq: 0 };
    this._link.reconnect(why);
  }

  // The room answers every input after a lost one with the same number: sends from there once.
  _expect(next) {
    const now = this._link.env.now();
    const settle = Math.max(100, 2 * (this._link.rtt ?? 0));
    if (next === this._expected.n && now - this._expected.at < settle) return;
    this._expected = { n: next, at: now };
    this._inputs.rewind(next);
    this._pump();
  }

  _attached(f) {
    if (!this._isStale(f)) this._attach(f, true);
  }

  _error(f) {
    this.emit('error', new LimpetError(f.code, f.text, f.retryMs));
    if (isRetryable(f.code)) { // an input was turned away: send it again
      this._inputs.rewind(this._inputs.applied + 1);
      this._rest(Math.max(f.retryMs, 20));
    }
  }
}
