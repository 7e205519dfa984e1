// One player: a connection of its own, and what it sees.
import { connect } from './client/limpet.js';
import { Composer } from './composer.js';
import { about, token } from './dev.js';
import { button, duration, h, memory, parsed, say } from './dom.js';
import { Exchanges } from './exchanges.js';
import { Heard, Sent } from './lists.js';
import { State } from './state.js';

/** @typedef {import('./dev.js').Kind} Kind */
/** Who joins what. @typedef {{id: number, kind: string, room: string, user: string, data: string, spectates?: boolean,
 *   settings?: string}} Seat with settings, it creates a room */

const EVENTS = /** @type {const} */ (['dropped', 'resumed', 'moved', 'rewound', 'gap', 'waiting', 'store', 'error']);
const SAID = /** @type {const} */ (['message', 'latest', 'ephemeral']);

/** A process is NAME#BOOT; people know it by the name. @param {string} node */
export const nameOf = (node) => node.split('#')[0];

export class Player {
  #client;
  /** @type {import('./client/limpet.js').Room<string> | undefined} */
  #room;
  #title = h('h3', { className: 'title' });
  #facts = h('p', { className: 'facts', textContent: 'joining …' });
  #notice = h('p', { className: 'notice' });
  #state = new State();
  #again = button('Join again', 'Join as a new member', () => this.#join());
  #heard = new Heard();
  #exchanges = new Exchanges();
  #composer = new Composer({ send: (text) => this.#send(text), ask: (text) => this.#ask(text) });
  #sent = new Sent((text) => this.#composer.write(text));
  #kindOf;
  #shows = { changes: 0, since: performance.now(), rate: 0, late: NaN };
  #colour = new CSSStyleSheet(); // of this member's id, wherever it is shown

  /**
   * @param {Seat} seat @param {import('./user.js').User} user
   * @param {(name: string) => Kind | undefined} kindOf @param {(player: Player) => void} gone
   */
  constructor(seat, user, kindOf, gone) {
    this.seat = seat;
    this.user = user;
    this.#title.textContent = seat.room ? `${seat.kind}/${seat.room}` : seat.kind;
    this.#kindOf = kindOf;
    this.#client = this.#connect();
    this.#again.hidden = true;
    this.element = h('section', { className: 'player' },
      h('header', {}, this.#title, this.#again,
        button('Disconnect', 'Simulate a network failure', () => this.#client.drop()), button('Leave', 'Leave the room', () => { this.#leave(); gone(this); })),
      this.#facts, this.#notice,
      ...this.#state.elements,
      ...(seat.spectates ? [] : [h('h3', { textContent: 'Inputs' }), this.#composer.element, this.#sent.element]),
      this.#exchanges.element,
      h('h3', { textContent: 'Messages and events' }), this.#heard.element);
    document.adoptedStyleSheets.push(this.#colour);
    this.learn();
    /** Resolves when the first join has succeeded or failed. */
    this.joined = this.#join();
  }

  get host() { return nameOf(this.#room?.host ?? ''); }
  get state() { return this.#room?.state ?? 'out'; }

  get #kind() { return this.#kindOf(this.#room?.kind ?? this.seat.kind); }

  /** Takes what is known of the kind now. */
  learn() {
    const kind = this.#kind;
    this.#composer.learn(kind?.inputs ?? [], kind?.requests ?? []);
  }

  #connect() {
    const { user } = this.seat, client = connect('/', user ? { token: () => token(user) } : { guest: false });
    client.on('waiting', ({ why }) => { if (!this.#room) say(this.#notice, why); });
    return client;
  }

  async #leave() {
    this.element.remove();
    document.adoptedStyleSheets = document.adoptedStyleSheets.filter((sheet) => sheet !== this.#colour);
    await this.#room?.leave().catch(() => {}); // it may be over already
    this.#client.close();
  }

  async #join() {
    const { kind, room: name, data, id, spectates, settings } = this.seat;
    this.#again.hidden = true;
    say(this.#notice, '');
    if (this.#client.state === 'closed') this.#client = this.#connect(); // a gateway had its last word, on a token, say
    /** Each player has a membership of its own to take up after a reload. @type {Pick<Storage, 'getItem' | 'setItem' | 'removeItem'>} */
    const persist = {
      getItem: (key) => memory.get(`${id}:${key}`), setItem: (key, value) => memory.set(`${id}:${key}`, value), removeItem: (key) => memory.set(`${id}:${key}`, null),
    };
    try {
      const room = await this.#client.join(kind, name, spectates ? { data, mode: 'spectate' } : { data, persist, settings: settings || undefined });
      if (settings) Object.assign(this.seat, { room: room.name, settings: '' });
      this.#room = room;
      say(this.#notice, '');
      this.#listen(room);
    } catch (/** @type {any} */ err) {
      say(this.#facts, '');
      this.#over(err.message);
    }
    this.update();
  }

  /** @param {string} why */
  #over(why) {
    say(this.#notice, why);
    this.#composer.allow(false);
    this.#again.hidden = false;
  }

  /** @param {import('./client/limpet.js').Room<string>} room */
  #listen(room) {
    const begin = () => {
      this.learn();
      this.#state.begin(room, this.#kind);
      this.#sent.forget();
      this.#colour.replaceSync(`[data-member="${room.member}"] { --hue: ${this.user.hue}; --mark: ""; }`);
    };
    begin();
    this.#composer.allow(true);
    room.follow(() => this.#state.change());
    room.on('led', ({ from, to }) => { // the same room object goes on in another room
      this.#heard.add('led', `from ${from} to ${to}`);
      begin();
    });
    for (const name of SAID) room.on(name, (m) => this.#heard.add(name, textOf(m)));
    for (const name of EVENTS) room.on(name, (/** @type {any} */ e) => this.#heard.add(name, e instanceof Error ? e.message : JSON.stringify(e)));
    room.on('ack', (ack) => this.#sent.ack(ack));
    room.on('failed', ({ n, reason, text }) => this.#sent.lost(n, n, `failed: ${text || reason}`));
    room.on('skipped', ({ from, to }) => this.#sent.lost(from, to, 'skipped'));
    room.on('left', (e) => {
      this.#heard.add('left', JSON.stringify(e));
      this.#over(`left the room: ${e.text || e.reason}`);
    });
  }

  /** @param {string} text */
  #send(text) {
    if (!this.#room) return;
    try {
      this.#sent.add(this.#room.send(text), text, () => this.#send(text));
    } catch (/** @type {any} */ err) { this.#heard.add('error', err.message); }
  }

  /** @param {string} text */
  #ask(text) {
    if (!this.#room) return;
    const response = this.#room.request(text).then((answer) => {
      this.#heard.add('answer', textOf(answer));
      return textOf(answer);
    });
    this.#sent.addRequest(text, response, () => this.#ask(text));
  }

  /** Shows how the connection and the room are. */
  update() {
    const room = this.#room;
    this.element.dataset.state = this.state;
    if (!room) return;
    const s = this.#shows, now = performance.now(), { rtt } = this.#client;
    if (now - s.since > 900) {
      s.rate = 1000 * (this.#state.changes - s.changes) / (now - s.since);
      s.changes = this.#state.changes;
      s.since = now;
      this.#measure(room.id);
    }
    say(this.#title, room.id);
    say(this.#facts, [this.seat.spectates ? 'spectator' : `member ${room.member}`, nameOf(room.host), rtt === null ? '' : `round trip ${duration(rtt)}`,
      `${s.rate.toFixed(0)} changes/s`, Number.isNaN(s.late) ? '' : `tick lag up to ${duration(s.late)}`, room.storeRunning ? '' : 'store outage'].filter(Boolean).join(' · '));
  }

  /** @param {string} id */
  async #measure(id) {
    try {
      const { room } = await about(id);
      this.#shows.late = room?.lateness_ms ?? NaN;
      if (room && id === this.#room?.id) this.#exchanges.show(room);
    } catch { this.#shows.late = NaN; }
  }
}

/** @param {import('./client/limpet.js').Payload} m */
function textOf({ text, bytes }) {
  if (text.includes('\ufffd')) return `${bytes.length} bytes: ${Array.from(bytes.subarray(0, 200), (b) => b.toString(16).padStart(2, '0')).join(' ')}`;
  return parsed(text) === undefined ? text : JSON.stringify(parsed(text));
}
