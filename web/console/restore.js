// Restores and undos. The node decides what they change, a page of rooms at a time; this shows that, and asks.
import { get, post } from './api.js';
import { ask, toast } from './asking.js';
import { h, say, table } from './dom.js';
import { reworded } from './installation.js';
import { describedRoom } from './names.js';
import { clock, count, message, some, visible } from './text.js';

/**
 * @typedef {{action: string, target: string, where?: string, field?: string, before?: string, only?: string, keep_gains?: boolean, force?: boolean}} Request
 * @typedef {{field: string, old?: string, new?: string}} Difference
 * @typedef {{change?: string, rooms: {room: string, applied: boolean, changes: Difference[], count: number}[], gone?: string[],
 *   failed: {room: string, error: string}[], skipped?: Record<string, string[]>}} Report
 * @typedef {{rooms: number, total: number}} Amounts
 * @typedef {{rooms: number, unchanged: number, missing: number, skipped: number, failed: number, overwritten: number,
 *   fields?: {field: string, rooms: number, raised: Amounts, lowered: Amounts}[]}} Totals
 * @typedef {{report: Report, reasons: Record<string, string>, progress: {request: Request, totals?: Totals}, done?: boolean,
 *   warnings?: string[], shortfall?: string}} Page
 * @typedef {{note: HTMLElement, rooms: HTMLElement}} Output where the progress and the rooms are shown
 */

const MOST = 100; // rooms that are listed as changed, and as not
const IN_DIALOG = 5; // rooms, and differences of each
const WITHIN = 90; // seconds for one page

/** Describes the first differences of a room. @param {Difference[]} changes @param {number} [total] */
export function differences(changes, total = changes.length) {
  const first = changes.slice(0, IN_DIALOG).map((c) => `${c.field || 'state'}: ${c.old ?? '(none)'} → ${c.new ?? '(none)'}`);
  return first.join(', ') + (total > first.length ? ` and ${count(total - first.length)} more` : '');
}

/** @param {string[][]} rows */
const roomTable = (rows) => table(['room', 'result'], rows.map((row) => row.map((text) => h('div', { class: 'wrap' }, visible(text)))));

/** Adds the owners to the rooms of such a table. @param {string[][]} rows */
const withOwners = (rows) => Promise.all(rows.map(async ([room, result]) => [await describedRoom(room), result]));

/** @param {Amounts} a */
const amount = (a) => (a.rooms ? `by ${a.total.toLocaleString('en')} in ${some(a.rooms, 'room')}` : '–');

/** What a request would change, and then what it has changed. */
export class Plan {
  /** @type {Totals} */
  totals = { rooms: 0, unchanged: 0, missing: 0, skipped: 0, failed: 0, overwritten: 0 };
  /** @type {string[]} */
  warnings = [];
  shortfall = '';
  /** The first room that would change. @type {Report['rooms'][0] | undefined} */
  first;
  /** The first rooms that change, each with a description. @type {string[][]} */
  changes = [];
  /** The first rooms that have failed or are skipped, each with the reason. @type {string[][]} */
  problems = [];
  applied = 0;
  /** The rooms to change. @type {string[][]} */
  #pages = [];

  /** @param {Request} request */
  constructor(request) { this.request = request; }

  /** @param {() => void} [step] is called after each page, and throws to stop */
  async make(step) {
    /** @type {Page | undefined} */
    let page;
    do {
      page = /** @type {Page} */ (await post('/v1/data/plan', page?.progress ?? { request: this.request }, WITHIN));
      const { report, progress } = page;
      [this.request, this.totals] = [progress.request, progress.totals ?? this.totals];
      [this.warnings, this.shortfall] = [page.warnings ?? [], reworded(page.shortfall ?? '')];
      if (report.rooms.length) this.#pages.push(report.rooms.map((r) => r.room));
      this.first ??= report.rooms[0];
      this.#list(page, report.rooms);
      step?.();
    } while (!page.done);
    return this;
  }

  /** @param {() => void} [step] as for make */
  async apply(step) {
    let change;
    this.changes = [];
    for (const rooms of this.#pages) {
      /** @type {Page} */
      const page = await post('/v1/data/apply', { request: this.request, rooms, count: this.totals.rooms, change }, WITHIN);
      const applied = page.report.rooms.filter((r) => r.applied);
      change = page.report.change;
      this.applied += applied.length;
      this.totals.failed += page.report.failed.length;
      this.totals.skipped += Object.values(page.report.skipped ?? {}).flat().length;
      this.#list(page, applied);
      step?.();
    }
  }

  /** @param {Page} page @param {Report['rooms']} changed */
  #list({ report, reasons }, changed) {
    const described = changed.map((r) => [r.room, `${report.gone?.includes(r.room) ? 'Comes back. ' : ''}${differences(r.changes, r.count)}`]);
    const skipped = Object.entries(report.skipped ?? {}).flatMap(([why, rooms]) => rooms.map((room) => [room, `Skipped: ${reasons[why]}`]));
    this.changes = [...this.changes, ...described].slice(0, MOST);
    this.problems = [...report.failed.map((f) => [f.room, `Failed: ${reworded(f.error)}`]), ...this.problems, ...skipped].slice(0, MOST);
  }

  /** Accounts for the rooms that do not change. */
  get others() {
    const { unchanged, missing, skipped, failed } = this.totals;
    return Object.entries({ 'without a difference': unchanged, 'without an earlier state': missing, skipped, failed })
      .map(([what, n]) => (n ? `, ${count(n)} ${what}` : '')).join('');
  }
}

/** Shows a plan, and asks whether to apply it. @param {Plan} plan @param {string} verb @param {string[]} conflicts that it would win */
async function confirm(plan, verb, conflicts) {
  const { rooms, overwritten, fields = [] } = plan.totals;
  const sums = table(['field', 'rooms', 'raised', 'lowered'], fields.slice(0, MOST).map((f) => [visible(f.field), count(f.rooms), amount(f.raised), amount(f.lowered)]));
  const notes = [...conflicts, overwritten ? `This overwrites later changes in ${some(overwritten, 'room')}.` : '', plan.shortfall, ...plan.warnings];
  return ask({ title: `${fields.length ? 'Change' : 'Bring back'} ${some(rooms, 'room')}?`, ok: conflicts.length ? `${verb} anyway` : verb, bad: true, wide: true,
    text: `${some(rooms, 'room')} would change${plan.others}.`,
    detail: h('div', { class: 'stack' }, rooms > 1 && fields.length ? sums : null, roomTable(await withOwners(plan.changes.slice(0, IN_DIALOG))),
      ...notes.filter(Boolean).map((text) => h('p', { class: 'note' }, visible(text)))) });
}

let running = false;

/** Plans a request, has the operator confirm it, and applies it. @param {Request} request @param {string} verb @param {Output} out */
export async function takeBack(request, verb, out) {
  if (running) {
    toast('Another repair is in progress.');
    return;
  }
  running = true;
  let plan = new Plan(request), confirmed = false, failure = '';
  const stop = h('button', { type: 'button' }, 'Stop');
  stop.addEventListener('click', () => { stop.disabled = true; });
  const status = () => `${confirmed ? `${count(plan.applied)} of ` : ''}${some(plan.totals.rooms, 'room')} ${confirmed ? 'changed' : 'would change'}${plan.others}`;
  const step = () => {
    say(out.note, `${status()} so far…`);
    if (stop.disabled) throw new Error('you have stopped it');
  };
  say(out.note, 'Reading…');
  out.rooms.replaceChildren(stop);
  try {
    await plan.make(step);
    const mayInsist = request.action === 'undo' && plan.totals.failed > 0 && !plan.totals.rooms;
    const conflicts = mayInsist ? plan.problems.slice(0, IN_DIALOG).map((row) => row.join(': ')) : [];
    if (mayInsist) plan = await new Plan({ ...plan.request, force: true }).make(step);
    confirmed = plan.totals.rooms > 0 && Boolean(await confirm(plan, verb, conflicts));
    if (confirmed) await plan.apply(step);
  } catch (err) {
    failure = `${message(err)}${confirmed ? '. Repeat it for the other rooms' : ''}`;
  } finally {
    running = false;
  }
  const rows = await withOwners([...plan.problems, ...plan.changes]), missed = failure || plan.shortfall;
  say(out.note, visible(failure && !confirmed ? `Nothing was changed: ${failure}.` : `${status()}.${missed && ` It is incomplete: ${missed}.`}`));
  out.rooms.replaceChildren(...(rows.length ? [roomTable(rows)] : []));
  out.note.scrollIntoView({ block: 'nearest' });
}

/**
 * Asks what a deploy has damaged, and restores that.
 * @param {{deploy?: string, kind?: string, where?: string}} given @param {Output} out
 */
export async function repairDeploy({ deploy, kind, where }, out) {
  /** @type {import('./changes.js').Change[]} */
  const all = (await get('/v1/changes')).changes.filter((/** @type {{build?: string}} */ c) => c.build);
  const offered = all.filter((c) => !deploy || c.id === deploy), replaced = offered.find((c) => c !== all[0] && c.action === 'deploy');
  const kinds = kind ? [kind] : Object.keys(offered[0]?.keep_seconds ?? {});
  const answer = await ask({ title: 'Take back what a deploy has changed', ok: 'Review changes', text: 'Roll back or fix the build first.', fields: [
    { label: 'deploy', value: replaced?.id, choices: offered.map((c) => [c.id, visible(`${clock(c.time)}: ${c.build}`)]) },
    { label: 'kind', choices: kinds.map((name) => [name, visible(name)]) },
    { label: 'damaged field, such as Items; empty for the whole state' },
    { label: 'what players have earned and spent since', choices: [['', 'is overwritten in damaged values'], ['keep', 'is kept: the field has amounts']] },
    { label: 'take back', choices: [['', 'all changes'], ['losses', 'only losses'], ['gone', 'only the end of rooms']] }] });
  if (!answer) return;
  const [before, target, field, gains, only] = answer;
  await takeBack({ action: 'restore', target, where, before, field: field.trim(), keep_gains: Boolean(gains), only }, 'Restore', out);
}
