import { encode, Mode, Payload, toBytes, listAges } from './codec.js';
import * as Type from './frame-types.js';
import { codeName, FULL, LimpetError, isRetryable } from './codes.js';
import { bindMembers } from './containers.js';
import { getGlobal, isHidden, newInstance } from './globals.js';
import { Inputs, VIEW_BYTES } from './inputs.js';
import { PendingJoins } from './joins.js';
import { checkLeftovers, inDoubt, leftoversOf, requeue } from './leftovers.js';
import { mismatches } from './mismatch.js';
import { checkNames } from './names.js';
import { payloadOf } from './payload.js';
import { Sharing } from './sharing.js';
import { EventBuffer } from './event-buffer.js';
import { View } from './view.js';

const MAX_JOIN_DATA = 4 << 10;
const ACK_TIMEOUT_MS = 5_000; // without an ack, inputs are resent after this time
const EVENTS = ['message', 'latest', 'ephemeral', 'ack', 'dropped', 'resumed', 'moved', 'rewound', 'gap', 'waiting', 'store',
  'failed', 'skipped', 'throttled', 'led', 'notice', 'mismatch', 'status', 'left', 'error'];
const RESYNC_INTERVAL_MS = 10_000; // ms between requests for full state after missed messages
const THROTTLED_INTERVAL_MS = 10_000; // ms between reports that inputs exceed the rate limit
const TRANSFERRED = 'the member was transferred before the room responded';
const REPEATED = 1, RECLAIM = 2; // flags of a join

const equal = (a, b) => a.length === b.length && a.every((v, i) => v === b[i]);

/**
 * A membership in a room. It outlives connections. Properties that start with an underscore are private to the package.
 */
export class Room extends View {
  constructor(link, { kind, name, mode, filter, data, choice, creation, reclaim, memo, memoFor, saved, replaces, limits }) {
    super(EVENTS, link); // see Client.#link
    bindMembers(this);
    this.kind = kind;
    this.name = name;
    this.member = 0;
    this.state = 'joining'; // then 'joined', 'dropped' while reconnecting, and finally 'left'
    this.status = 'live';
    this.host = '';
    this.epoch = 0;
    this.incarnation = 0;
    this.storeRunning = true;
    this._paused = false;
    this._mode = mode;
    this._key = { id: newInstance(), flags: reclaim ? RECLAIM : 0 }; // by which a gateway recognizes a repeated join
    this._stateBeganAt = 0; // when the first fragment of the last state arrived
    this._filter = filter ?? new Uint8Array(0);
    this._data = toBytes(data);
    if (this._data.length > MAX_JOIN_DATA) throw new RangeError(`join data of ${this._data.length} bytes: want at most ${MAX_JOIN_DATA}`);
    encode.join({ ref: 0, mode: 0, kind, name }); // an invalid request throws here, not at each connection
    encode.find({ ref: 0, kind, filter: this._filter });
    checkNames(kind, name, creation && !name ? 'any' : mode);
    this._creation = creation; // until it has joined
    this._memoFor = memoFor;
    this._memo = memo;
    this._choice = choice;
    this._isTransferred = false;
    this._replaces = replaces; // the stored membership of another join, which is left first
    this._isReplaced = false; // this is such a membership
    this._leftovers = undefined; // of the previous page, until the membership is resumed
    this._storesInputs = false; // the stored membership has leftovers
    this._limits = limits;
    this._inputs = new Inputs(limits);
    this._at = { epoch: 0, seq: 0 }; // the last reliable message delivered
    this._received = 0; // the last one received, which may be waiting for its state
    this._count = 0;
    this._token = null;
    this._ref = 0; // of the request in flight
    this._overlaps = false; // that request was sent while what may be the same room was being joined or left
    this._handle = null;
    this._expected = { n: 0, at: -Infinity };
    this._resyncedAt = this._throttledAt = -Infinity;
    this._takenBack = false; // the token is from another page, and may be for another room
    this._fresh = false;
    this._joins = new PendingJoins();
    this._sharers = 0; // joins that received this room in the current turn
    this._unheard = new EventBuffer();
    this._holding = null; // the timer that delivers buffered events; 0 until the join has resolved
    this._begun = false; // the join has resolved
    this._sharing = new Sharing((event, value) => this._deliver(event, value));
    this.shared = this._sharing.shown;
    this._compared = { fields: null, found: '' }; // by the last _compareTypes
    this._next = null; // the destination of a transfer, until its state arrives
    this._requested = { kind, name, _data: this._data }; // the join's arguments, in case a saved membership has ended
    this._givesUp = false; // its leave also ends a seat that belongs to the user
    if (saved) this._restore(saved);
  }

  // Vue does not proxy an object with a custom tag.
  get [Symbol.toStringTag]() { return 'LimpetRoom'; }

  get id() { return `${this.kind}/${this.name}`; }
  get seq() { return this._at.seq; }
  get applied() { return this._inputs.applied; }
  get durable() { return this._inputs.durable; }
  /** The number of the next input. */
  get nextInput() { return this._inputs.next; }
  /** The number of inputs that are buffered because they are not durable yet. */
  get kept() { return this._inputs.kept.length; }

  /** Sends an input and returns its number. Without a connection, it is buffered and sent later. */
  send(data, { latest, viewTime } = {}) {
    const view = this._viewTime(viewTime);
    const payload = this._payload(arguments.length === 0 ? '' : data, this._link.inputLimit - (view ? VIEW_BYTES : 0));
    this._link.played();
    if (this._next) return 0; // it is meant for the room that the page still shows
    const n = this._inputs.push(payload, { latest, view, at: this._link.env.now(), offline: this._handle === null });
    this._predict(n, data, payload);
    this._pump();
    if (latest === undefined) this._checkRate();
    return n;
  }

  /** Sends a request (RPC). Resolves with the room's response, or rejects with a LimpetError. */
  request(data, { viewTime } = {}) {
    return new Promise((resolve, reject) => {
      const view = this._viewTime(viewTime);
      const payload = this._payload(data, this._link.inputLimit - 8 - (view ? VIEW_BYTES : 0));
      this._link.requested();
      if (this._next) throw new LimpetError(401, TRANSFERRED);
      const n = this._inputs.push(payload, { request: true, view, at: this._link.env.now() });
      this._inputs.requests.add({ n, payload, view }, resolve, reject);
      this._pump();
      this._checkRate();
    });
  }

  // Tells the page if the rate limit holds back the input that it has just sent.
  _checkRate() {
    const { exceeded: limit, env } = this._link;
    if (!limit || env.now() - this._throttledAt < THROTTLED_INTERVAL_MS) return;
    this._throttledAt = env.now();
    if (!this.listens('throttled')) getGlobal('console')?.warn(`limpet: ${this.id}: inputs fall behind, because the gateway allows ${limit}: combine them, or send less`);
    this.emit('throttled', { limit });
  }

  _payload(data, max) {
    if (this.state === 'left' || this._leaving) throw new LimpetError(300, 'the membership has ended');
    if (this._mode === 'spectate') throw new LimpetError(108, 'spectators cannot send');
    const payload = payloadOf(data);
    if (payload.length > max) throw new RangeError(`input of ${payload.length} bytes: want at most ${max}`);
    return payload;
  }

  /** Ends the membership; resolves when the room has confirmed it. */
  leave() { return this._leave(true); }

  /** Like leave, except that a seat which belongs to the user stays hers. The client itself leaves only in this way. */
  stepAway() { return this._leave(false); }

  _leave(givesUp) {
    if (this.state === 'left') return Promise.resolve();
    if (this._sharers > 1) { // another join received the same room in this turn, and keeps it
      this._sharers -= 1;
      return Promise.resolve();
    }
    if (!this._leaving) {
      this._givesUp ||= givesUp;
      this._leaving = new Promise((resolve) => { this.once('left', resolve); });
      this._memo?.clear();
      if (this._token) { this._inputs.pushLeave(this._link.env.now()); this._pump(); } else this._end(300, '');
    }
    return this._leaving;
  }

  /** Adds a listener. Buffered events are delivered in the next turn of the event loop, in order. */
  on(event, fn) {
    const off = super.on(event, fn);
    if (this._unheard.size > 0 || this._unheard.lost) this._hold();
    return off;
  }

  /** Delivers an event, or buffers it until it has a listener. */
  emit(event, value) {
    this._unheard.syncs = this._holding !== null;
    if (this._holding === null && this.listens(event)) super.emit(event, value);
    else if (this._holding !== null || this._unheard.waits(event, value)) this._unheard.add(event, value);
  }

  // Defers events to the next turn, so that all listeners added in this one receive them in order.
  _hold() { this._holding ??= this._link.env.setTimeout(() => this._release(), 0); }

  _release() {
    this._holding = null;
    this._unheard.release((event) => this.listens(event), (event, value) => super.emit(event, value));
    if (this._unheard.lost && this.listens('message')) {
      this._unheard.lost = false;
      this._resync('too many messages arrived before a listener was added');
    }
    if (this._sharers === 0) return;
    this._sharers = 0;
    this._link.settled(this);
  }

  /** Adds a join that waits for this membership. Resolves with the room. */
  _join({ signal, timeout }) {
    return this._joins.add({ signal, timeout, env: this._link.env, why: () => this._full ?? this._link.why, cancelled: () => this._abandon() });
  }

  // Ends a membership whose joins were all canceled. A request in flight is left to complete, because another join may
  // use its response.
  _abandon() {
    if (this.member !== 0 && !this._begun && this._joins.size === 0) this.stepAway();
    if (this.state !== 'joining' || this._joins.size > 0 || this._ref !== 0) return false;
    this._stopTimers();
    this.state = 'left';
    this._link.forget(this);
    return true;
  }

  // Reports whether another join has the same arguments, and can share this membership. Two joins with mode any get two
  // rooms.
  _shares(other) {
    if (this._creation || other._creation) return false;
    return !this._begun && this.state !== 'left' && !this._leaving && this._requested.kind === other.kind && this._requested.name === other._requested.name && this._mode === other._mode &&
      this._memo?.storage === other._memo?.storage && equal(this._requested._data, other._requested._data) && equal(this._filter, other._filter) &&
      (this._mode !== 'any' || this._joins.size === 0);
  }

  // Reports whether a join of the same room has to wait because this one is being joined or left.
  _blocks(other) {
    if (other._replaces === this) return this._unsettled;
    return other.state === 'joining' && this.id === other.id && this.name !== '' && this._memo?.storage === other._memo?.storage && this._unsettled;
  }

  get _unsettled() { return !this._begun || this._sharers > 0 || this._leaving !== undefined; }

  _restore(saved) {
    this._token = saved.token;
    this._data = saved.data;
    this.name = saved.name;
    if (saved.at) this._at = saved.at;
    if (this._choice) this._choice = { ...this._choice, settings: this._choice.settings ?? saved.choice?.settings };
    this._givesUp = Boolean(saved.leaving && saved.givesUp);
    this._inherit(saved);
  }

  _inherit(saved) {
    this._isTransferred = Boolean(saved.transferred);
    this._leftovers = checkLeftovers(saved.leftovers);
    this._storesInputs = Boolean(this._leftovers);
  }

  // Sends what the previous page has not, and reports the inputs that may be lost. Without an epoch, the membership has ended.
  _settleLeftovers(epoch) {
    const leftovers = this._leftovers;
    if (!leftovers) return;
    this._leftovers = undefined;
    if (epoch && !this._leaving) requeue({ unsent: leftovers.unsent.splice(0) }, this._inputs, this._link.env.now());
    const lost = inDoubt(leftovers, epoch) + leftovers.unsent.length;
    if (!lost) return;
    const text = `${lost === 1 ? 'an input' : `${lost} inputs`} from before the reload may not have arrived`;
    getGlobal('console')?.warn(`limpet: ${this.id}: ${text}`);
    this.emit('failed', { n: 0, code: 401, reason: codeName(401), text });
  }

  // Continues with the token that another page has stored, if any, as a reload would. The caller must reconnect.
  _takeBack() {
    const saved = this._memo?.taken() && !this._leaving && this._memo.load();
    if (!saved) return false;
    this._restartInputs('another page has used the membership');
    Object.assign(this, { _token: saved.token, _data: saved.data, _at: { epoch: 0, seq: 0 }, _fresh: true, _takenBack: true });
    this._sharing.at = { stateEpoch: 0, version: 0 };
    this._inherit(saved);
    return true;
  }

  // Drops all inputs, because the room will number them from 1.
  _restartInputs(why) {
    this._inputs.requests.fail(new LimpetError(401, why));
    this._inputs = new Inputs(this._limits);
    for (const p of this._predictions) p.restart();
    this._diverge(true);
  }

  // Returns the request that joins or resumes this membership.
  _request(ref) {
    const { _data: data, kind, name } = this;
    this._ref = ref;
    if (this._token) return encode.resume({ ref, token: this._token, ...this._at, data, ...this._sharing.at });
    if (this._creation) {
      for (const frame of this._creation.frames(ref, name)) this._link.send(frame);
      return encode.join({ ref, mode: Mode.create, kind, data, ...this._key });
    }
    if (this._filter.length === 0) return encode.join({ ref, mode: Mode[this._mode], kind, name, data, ...this._key });
    return encode.find({ ref, kind, filter: this._filter, data, ...this._key });
  }

  get _awaitsState() { return this._ref !== 0 || this._sharing.owed || this._sharing.incomplete; }
  get _awaitsReply() { return this._awaitsState || this._inputs.waits; }

  get _currentStatus() {
    if (this.state === 'left') return 'left';
    if (this.state === 'dropped') return 'reconnecting';
    if (this._link.doubted) return 'unstable';
    return this._paused ? 'paused' : 'live';
  }

  _updateStatus() {
    const status = this._currentStatus;
    if (this.state === 'joining' || status === this.status) return;
    this.status = status;
    this.emit('status', { status });
  }

  _setPaused(paused) {
    this._paused = paused;
    this._updateStatus();
  }

  // Handles the loss of the connection.
  _dropped(end) {
    if (this._ref !== 0 && !this._token) this._key.flags |= REPEATED; // the join may have succeeded
    this._handle = null;
    this._ref = 0;
    this._stopTimers();
    this._sharing.drop();
    this._received = this._at.seq;
    if ((!this._isReplaced && this._abandon()) || this.state !== 'joined') return;
    this.state = 'dropped';
    this._droppedAt = this._link.env.now();
    this._updateStatus();
    if (this.state === 'dropped') this.emit('dropped', end); // unless a listener has closed the client
  }

  _joined(f, gateway) {
    const first = this.state === 'joining', away = this.state === 'dropped';
    const { kind, name, member } = f;
    if (this._takenBack && (`${kind}/${name}` !== this.id || f.incarnation !== this.incarnation)) { // to this page, it is a transfer
      this._restartInputs(TRANSFERRED);
      Object.assign(this, { epoch: 0, incarnation: 0, _next: { kind, name } });
    }
    if (this._isStale(f) || this._resyncIfUndone(f)) return;
    if (this._creation && !this._memo) {
      this._memo = this._memoFor(name);
      this._memo?.hold();
    }
    if (this._next && !first) this._next = { kind, name, member };
    else Object.assign(this, { kind, name, member, _next: null });
    Object.assign(this, { state: 'joined', _handle: f.handle, _ref: 0, _creation: null, _takenBack: false });
    if (first) this._holding = 0;
    else if (away) this.emit('resumed', { ms: Math.round(this._link.env.now() - this._droppedAt), how: f.how, gateway });
    this._attach(f, !first && !this._next);
  }

  // Handles a transfer: requests the membership in the next room. The previous room's state stays visible until the
  // next room's arrives.
  _transfer({ kind, name, token }) {
    this._sharing.release();
    this._emitAck();
    this._stopTimers();
    this._restartInputs(TRANSFERRED);
    this._settleLeftovers();
    Object.assign(this, { epoch: 0, incarnation: 0, _at: { epoch: 0, seq: 0 }, _token: token, _handle: null, _next: { kind, name }, _isTransferred: true });
    this._sharing.at = { stateEpoch: 0, version: 0 };
    this._store();
    if (this._leaving) this._inputs.pushLeave(this._link.env.now());
    this._link.request(this);
  }

  // Completes a transfer once the next room's state, if any, has arrived. That may be before the join has resolved.
  _enterNextRoom() {
    const from = this.id, next = this._next;
    this._next = null;
    if (!next) return;
    Object.assign(this, next);
    this._transferred();
    this.emit('led', { from, to: this.id });
  }

  // Resolves the joins. Events are deferred, so that the callers can add listeners.
  _begin() {
    if (this._begun) return;
    this._begun = true;
    this._holding = null;
    this._hold();
    this._sharers = this._joins.resolve(this);
    if (this._sharers === 0) this.stepAway();
  }

  // Rejects responses from an earlier epoch, or from another incarnation of the room.
  _isStale(f) {
    const other = this.incarnation !== 0 && f.incarnation !== this.incarnation;
    if (f.epoch >= this.epoch && !other) return false;
    this._link.reconnect(other ? 'another room answered' : 'the room answered with an old epoch');
    return true;
  }

  // Recognizes a rewind that a new owner cannot know of, because the store has lost writes that it had confirmed. Returns
  // true if it has to ask for the full state first.
  _resyncIfUndone(f) {
    if (f.epoch === this.epoch || f.applied >= this.applied) return false;
    if (f.how === 'gap') f.how = 'rewound';
    if (f.how !== 'resumed') return false;
    if (f.token.length > 0) this._token = f.token;
    this._resync('the room has lost applied inputs');
    return true;
  }

  // Applies the host's view of this membership, after a join, a resume, a migration or a failover.
  _attach(f, notify) {
    const moved = f.host !== this.host || f.epoch !== this.epoch;
    const before = { host: this.host, epoch: this.epoch };
    // A room responds to a request for full state as if it had been restored. Within one epoch that is a gap.
    const how = this._fresh && f.epoch === this.epoch && f.how === 'rewound' ? 'gap' : f.how;
    this._fresh = false;
    Object.assign(this, { host: f.host, epoch: f.epoch, incarnation: f.incarnation });
    if (f.token.length > 0) this._token = f.token;
    const continues = f.how === 'resumed' && this._sharing.held.size > 0; // held messages are still to be delivered
    this._at = { epoch: f.epoch, seq: continues ? this._at.seq : f.seq };
    this._received = f.seq;
    this._count = f.count;
    this._inputs.attach(f.applied, f.durable);
    this._settleLeftovers(f.epoch);
    this._reportAges();
    this._setStoreRunning(true);
    this._setPaused(false);
    this._clock.attached(this._next ? this._link.env.now() : this._link.sentAfter); // another room has its own clock
    this._expected = { n: 0, at: -Infinity };
    this._store();
    if (how === 'rewound') this._diverge(false);
    if (notify && moved) this.emit('moved', { host: f.host, epoch: f.epoch, from: before });
    const lost = how === 'joined' && f.from > 0; // messages that were sent while the join was retried
    if (lost || notify && (how === 'rewound' || how === 'gap')) {
      this.emit(lost ? 'gap' : how, { from: f.from, to: f.to, epoch: f.epoch, host: f.host, applied: f.applied });
    }
    this._share(f.shares, f.how === 'resumed');
    this._pump();
  }

  // Waits for the state that follows, if the room shares any.
  _share(shares, resumed) {
    const ends = this._sharing.attached(shares, resumed);
    if (!shares) this._enterNextRoom();
    if (ends) this._notify();
    if (!shares) this._releaseHeld();
  }

  _state(f) {
    const late = this._sharing.owed;
    if (!this._sharing.incomplete) this._stateBeganAt = this._link.env.now();
    try {
      if (!this._sharing.take(f, this.epoch)) return;
    } catch (err) {
      this._unreadable(err.message);
      return;
    }
    this._stateRequested = false;
    this._enterNextRoom();
    this._clock.observe(f.version, this._stateBeganAt);
    this._show(f.version, late);
    this._compareTypes();
    this._releaseHeld();
  }

  // Reports the fields of a full state that do not fit the generated types, unless the last one had the same.
  _compareTypes() {
    const shape = this._link.types?.shared[this.kind], before = this._compared;
    if (!shape || this._sharing.fields === before.fields) return;
    const fields = mismatches(shape, this._sharing.fields), found = fields.join(', ');
    this._compared = { fields: this._sharing.fields, found };
    if (!found || found === before.found) return;
    if (!this.listens('mismatch')) getGlobal('console')?.warn(`limpet: ${this.id}: the state does not fit the generated types: ${found}`);
    this.emit('mismatch', { fields });
  }

  // Handles an undecodable state: requests a full one, by resuming without a state version. If that fails too,
  // continues without state until the next one arrives.
  _unreadable(why) {
    this.emit('error', new LimpetError(100, why));
    if (this._stateRequested) this._releaseHeld();
    else this._link.reconnect(why);
    this._stateRequested = true;
  }

  // Delivers the events that waited for a state, once it has arrived or none is expected.
  _releaseHeld() {
    this._begin();
    this._sharing.release();
    this._at.seq = Math.max(this._at.seq, this._received);
    this._emitAck();
  }

  /** Saves what a reload needs. The client also does so automatically. */
  save() { this._store(true); }

  // Invariant: an input is stored as unsent only as long as it is. A visible page stores none, which spares it a write for each.
  _store(withInputs = this._link.isUnloading || isHidden()) {
    if (!this._token || !this._memo || this.state === 'left') return;
    const leftovers = this._leftovers ?? (withInputs ? leftoversOf(this._inputs, this.epoch) : undefined), leaving = Boolean(this._leaving);
    if (leaving && !leftovers && this._storesInputs) this._memo.clear();
    this._storesInputs = Boolean(leftovers);
    if (leaving && !leftovers) return; // otherwise the next page completes the leave
    const { first } = this._unheard;
    const at = first ? { epoch: first.epoch, seq: first.seq - 1 } : this._at;
    const { kind, name } = this._next ?? this;
    this._memo.save({
      token: this._token, data: this._data, name: this.name, room: `${kind}/${name}`, at,
      choice: this._choice, transferred: this._isTransferred, leftovers, leaving, givesUp: this._givesUp || undefined,
    });
  }

  _inputsChanged() { if (this._storesInputs || this._link.isUnloading || isHidden()) this._store(); }

  // Handles the rejection of a join or a resume.
  _rejected(code, text, retryMs, retryIn) {
    this._ref = 0;
    if (this._abandon()) return;
    if (code === 112 && this._overlaps) { // such as the user's own room, which may be free soon
      this._retry = this._link.env.setTimeout(() => this._link.request(this), retryIn(100));
      return;
    }
    if (code === FULL && !this._token) {
      const ms = retryIn(retryMs);
      this._full = text;
      this._retry = this._link.env.setTimeout(() => this._link.request(this), ms);
      this._link.full({ text, ms });
      return;
    }
    if (this._token && isRetryable(code)) {
      this._retry = this._link.env.setTimeout(() => this._link.request(this), retryIn(retryMs));
      this.emit('waiting', { code, reason: codeName(code), text, forMs: 0 });
      return;
    }
    if (this.state === 'joining' && this._token) { // the saved membership has ended: join with the original arguments
      Object.assign(this, this._requested, { _token: null, _at: { epoch: 0, seq: 0 }, _isTransferred: false });
      this._settleLeftovers();
      this._key = { id: newInstance(), flags: this._key.flags & RECLAIM };
      this._memo?.clear();
      this._link.request(this);
      return;
    }
    this._end(code, text, retryMs);
  }

  _end(code, text = '', retryMs = 0) {
    this._sharing.release();
    this._emitAck();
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
    this._updateStatus();
    this.emit('left', { code, reason: err.reason, text });
  }

  _stopTimers() {
    for (const t of [this._retry, this._pauseTimer, this._ackTimer]) this._link.env.clearTimeout(t);
    this._pauseTimer = this._ackTimer = null;
  }

  // Queues the room if it has something to send.
  _pump() {
    this._inputsChanged();
    if (this._due === 0) return;
    this._link.queue(this);
    this._watchAcks();
  }

  /** The size of the next frame; 0 if there is nothing to send now. */
  get _due() { return this._pauseTimer || this._handle === null ? 0 : this._inputs.due; }

  /** Returns the next frame, which counts as sent. */
  _take() {
    const frame = this._encode(this._inputs.take());
    this._inputsChanged();
    return frame;
  }

  // Tells a room that keeps the times of inputs how old the outstanding ones are.
  _reportAges() {
    if (this._inputs.timing) this._link.send(encode.ages({ handle: this._handle, list: listAges(this._inputs.ages(this._link.env.now())) }));
  }

  // Resends inputs if no ack arrives. A room ignores duplicates.
  _watchAcks() {
    const { _inputs: inputs, _link: { env } } = this;
    if (this._ackTimer || !inputs.waits) return;
    const before = inputs.applied;
    this._ackTimer = env.setTimeout(() => {
      this._ackTimer = null;
      if (inputs.applied === before) inputs.rewind(before + 1);
      this._pump();
      this._watchAcks();
    }, ACK_TIMEOUT_MS);
  }

  _pause(ms) {
    if (this._pauseTimer) return;
    this._pauseTimer = this._link.env.setTimeout(() => { this._pauseTimer = null; this._pump(); }, ms);
  }

  _encode({ skip, input }) {
    const handle = this._handle;
    if (skip) return encode.skip({ handle, from: skip[0], to: skip[1] });
    const { n, payload, leave, request, view } = input;
    const timed = (frame) => (view ? encode.timed({ view, input: frame }) : frame);
    if (leave) return encode.leave({ handle, n, givesUp: this._givesUp });
    if (!request) return timed(encode.input({ handle, n, payload }));
    return timed(encode.request({ handle, n, answered: this._inputs.requests.answered(n), payload }));
  }

  _frame(f) {
    switch (f.type) {
      case Type.Message: this._message(f); break;
      case Type.Latest: this._deliverAfterState('latest', new Payload(f.payload, { key: f.key, epoch: this.epoch })); break;
      case Type.Ephemeral: this._deliverAfterState('ephemeral', new Payload(f.payload, { epoch: this.epoch })); break;
      case Type.State: this._state(f); break;
      case Type.Owed: this._sharing.owe(); break;
      case Type.Probe: this._link.send(encode.echo(f)); break;
      case Type.Ack: this._ack(f); break;
      case Type.Expect: this._expect(f.next); break;
      case Type.Attached: this._attached(f); break;
      case Type.Waiting:
        if (codeName(f.code) !== 'busy') this._setPaused(true);
        this.emit('waiting', { code: f.code, reason: codeName(f.code), text: '', forMs: f.forMs });
        break;
      case Type.Failed:
        if (codeName(f.code) === 'bad_request' && !this.listens('failed')) getGlobal('console')?.warn(`limpet: ${this.id}: ${f.text}`);
        this.emit('failed', { n: f.n, code: f.code, reason: codeName(f.code), text: f.text });
        break;
      case Type.Answer: this._deliverAfterState('answer', { n: f.n, code: f.code, answer: new Payload(f.payload, { epoch: this.epoch }) }); break;
      case Type.Skipped: this._skipped(f.from, f.to); break;
      case Type.Store: this._setStoreRunning(f.running); break;
      case Type.Paused: this._setPaused(f.paused); break;
      case Type.Timing:
        this._inputs.timing = { ticks: f.ticks };
        if (f.asks) this._reportAges();
        break;
      case Type.Left: this._end(f.code, f.text); break;
      case Type.Error: this._error(f); break;
    }
  }

  // Inputs that were replaced by newer ones are not reported as skipped.
  _skipped(from, to) {
    const { givenUp } = this._inputs;
    if (from > givenUp) return;
    this._inputs.requests.fail(new LimpetError(401, 'the input buffer overflowed and the request was dropped'), from, to);
    this.emit('skipped', { from, to: Math.min(to, givenUp) });
  }

  _setStoreRunning(running) {
    if (running === this.storeRunning) return;
    this.storeRunning = running;
    this.emit('store', { running });
  }

  _message(f) {
    if (f.seq <= this._received) return;
    this._received = f.seq;
    this._count += 1;
    this._deliverAfterState('message', new Payload(f.payload, { seq: f.seq, epoch: this.epoch }));
  }

  // Delivers a message after the state that it belongs to.
  _deliverAfterState(event, value) {
    this._sharing.receive(event, value);
    if (this._sharing.held.lost) this._resync('too many messages arrived before their state');
  }

  _deliver(event, value) {
    if (event === 'message') this._at.seq = value.seq;
    if (event === 'answer') this._inputs.requests.settle(value);
    else this.emit(event, value);
  }

  _ack(f) {
    this._inputs.acknowledge(f.applied, f.durable);
    if (this._storesInputs) this._store();
    this._acked = true;
    if (!this._sharing.owed) this._emitAck();
    if (f.count > this._count) this._missed(f.count);
  }

  // An ack is emitted after the messages that wait for their state.
  _emitAck() {
    if (this._acked) this.emit('ack', { applied: this.applied, durable: this.durable });
    this._acked = false;
  }

  // Handles lost reliable messages: requests the full state, or emits a gap if it has recently done so.
  _missed(count) {
    const now = this._link.env.now();
    const missed = count - this._count;
    this._count = count;
    if (now - this._resyncedAt < RESYNC_INTERVAL_MS) {
      this.emit('gap', { from: 0, to: 0, epoch: this.epoch, host: this.host, applied: this.applied, missed });
      return;
    }
    this._resyncedAt = now;
    this._resync(`missed ${missed} messages`);
  }

  // Requests the full state, by resuming without a sequence number.
  _resync(why) {
    this._fresh = true;
    this._at = { epoch: 0, seq: 0 };
    this._link.reconnect(why);
  }

  // The room reports the same number for every input after a lost one, so inputs are resent only once.
  _expect(next) {
    const now = this._link.env.now();
    const settle = Math.max(100, 2 * (this._link.rtt ?? 0));
    if (next === this._expected.n && now - this._expected.at < settle) return;
    this._expected = { n: next, at: now };
    this._inputs.rewind(next);
    this._pump();
  }

  _attached(f) {
    if (!this._isStale(f) && !this._resyncIfUndone(f)) this._attach(f, true);
  }

  _error(f) {
    this.emit('error', new LimpetError(f.code, f.text, f.retryMs));
    if (isRetryable(f.code)) { // an input was rejected: resend it
      this._inputs.rewind(this._inputs.applied + 1);
      this._pause(Math.max(f.retryMs, 20));
    }
  }
}
