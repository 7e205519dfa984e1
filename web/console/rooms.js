// Lists of kinds and rooms with their costs, and of the rooms that cannot run.
import { query } from './api.js';
import { $, Rows, blank, cells, say } from './dom.js';
import { open } from './room.js';
import { Sorted } from './sorted.js';
import { bytes, clock, count, ms, percent, rate, some, time, traffic, visible } from './text.js';

/**
 * @typedef {{room: string, host: string, why: string, cause: string, since: string}} Broken
 * @typedef {{cpu_percent: number, code_percent: number, tick_ms: number, state_bytes: number, sent_bytes_per_second: number}} Cost
 * @typedef {import('./sorted.js').Column} Column
 */

const MOST = 50; // rooms in a list

/** Columns are named as in queries. @type {Column[]} */
const COSTS = [
  { key: 'cpu', title: 'cpu', write: percent, about: 'time in game code and encoding, in percent of one core' },
  { key: 'code', title: 'game code', write: percent, about: 'time in game code, in percent of one core' },
  { key: 'tick', title: 'per tick', write: (n) => ms(n || null), about: 'time per tick' },
  { key: 'state', title: 'state', write: (n) => bytes(n || null), about: 'size of the last checkpoint, uncompressed' },
  { key: 'sent', title: 'sent', write: traffic, about: 'output to gateways' },
];
/** @type {Column[]} */
const ROOMS = [
  { key: 'room', title: 'room', write: visible, text: true }, { key: 'host', title: 'host', write: visible, text: true, minor: true },
  { key: 'members', title: 'members', write: count }, ...COSTS, { key: 'lateness', title: 'lag', write: ms },
  { key: 'unsaved', title: 'unsaved', write: time, minor: true }, { key: 'age', title: 'age', write: time, minor: true },
];
/** @type {Column[]} */
const KINDS = [
  { key: 'kind', title: 'kind', write: visible, text: true }, { key: 'members', title: 'members', write: count }, { key: 'rooms', title: 'rooms', write: count },
  { key: 'rate', title: 'inputs/s', write: rate, minor: true }, ...COSTS, { key: 'lateness', title: 'lag p99', write: ms }, { key: 'unsaved', title: 'unsaved', write: time, minor: true },
];

/** Makes a row open its room. @param {HTMLTableRowElement} row @param {string} room */
function opening(row, room) {
  row.tabIndex = 0;
  row.setAttribute('aria-haspopup', 'dialog');
  row.addEventListener('click', () => open(room));
  row.addEventListener('keydown', (e) => { if (e.key === 'Enter') open(room); });
  return row;
}

/** @param {HTMLTableElement} table */
export const kindList = (table) => new Sorted(table, KINDS, 'members');

const brokenRows = new Rows($('broken').tBodies[0], (/** @type {Broken} */ b) => opening(blank(4), b.room),
  (row, b) => cells(row, visible(b.room), visible(`${b.why}: ${b.cause}`), b.host, clock(b.since)));

/** @param {Broken[]} broken */
export function showBroken(broken) {
  $('broken-card').hidden = broken.length === 0;
  brokenRows.show(broken, (b) => `${b.room} ${b.host}`);
}

/** The first rooms of the whole cluster in the chosen order. */
export class RoomList {
  #table;
  #requests = 0;

  /** @param {HTMLTableElement} table @param {HTMLElement} note @param {() => string} where returns a query's condition, or '' */
  constructor(table, note, where) {
    this.note = note;
    this.where = where;
    this.#table = new Sorted(table, ROOMS, 'members', (row, r) => opening(row, r.room));
    this.#table.changed = () => { this.refresh().catch(() => {}); }; // the page's next refresh reports a failure
  }

  /** @param {Column[]} columns */
  #ask(columns) {
    const { by, descending } = this.#table, keys = columns.map((c) => c.key), where = this.where();
    return query(`${keys.join(', ')} ${where && `where ${where} `}order by ${keys.includes(by) ? by : 'members'} ${descending ? 'desc' : 'asc'} limit ${MOST}`);
  }

  async refresh() {
    const request = ++this.#requests;
    const a = await this.#ask(ROOMS);
    if (request !== this.#requests) return;
    this.#table.show(a.rows, MOST);
    const { answered, asked } = a.hosts;
    say(this.note, (a.matched > MOST ? `first ${MOST} of ${count(a.matched)} rooms` : some(a.matched, 'room')) + (answered < asked ? `; ${answered} of ${some(asked, 'host')} responded` : ''));
  }
}
