// The dialog that edits a room's state, or restores an earlier one.
import { post, postJSON, Refused } from './api.js';
import { act, ask } from './asking.js';
import { oneAtATime } from './common/buttons.js';
import { $, h, say, sayOrHide, table } from './dom.js';
import { command } from './installation.js';
import { applyRules, order } from './orders.js';
import { Plan } from './restore.js';
import { clock, inThisZone, message, some, visible } from './text.js';

/**
 * @typedef {{room: string, field?: string, state_version: number, revision: string, saved?: string, not_before?: string,
 *   lost?: string[], state: unknown, order?: string[]}} Exported
 * @typedef {{field: string, old?: string, new?: string}} Change
 */

const RESTORE_WARNING = 'Other rooms stay as they are: what this gives back may have been spent or traded since, and then exists twice.';

const text = /** @type {HTMLTextAreaElement} */ ($('editor-text'));
const file = /** @type {HTMLInputElement} */ ($('editor-file'));

/** The state that the room had when it was read. @type {Exported | null} */
let base = null;

/** Where the editor's text comes from, if it is an earlier state. @type {{as_of?: string, source?: string}} */
let origin = {};

/** Returns a time that a state is not older than, by which hosts keep deleted users out. @param {Exported} state */
const asOf = (state) => new Date(Math.max(...[state.saved, state.not_before].map((t) => Date.parse(t ?? '') || 0))).toISOString();

/** Formats JSON, and escapes the characters that would hide or reorder text. @param {unknown} value */
export const formatted = (value) => JSON.stringify(value, null, 2).replace(/[\p{Cf}\p{Zl}\p{Zp}\u007f-\u009f]/gu,
  (c) => c.split('').map((unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`).join(''));

/** Offers text as a file. @param {string} name @param {string[]} parts */
export function download(name, parts) {
  const href = URL.createObjectURL(new Blob(parts, { type: 'application/json' }));
  h('a', { href, download: name.replace(/[^\w.-]/g, '-') }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

/** Makes the button that opens the editor. @param {string} room */
export const editButton = (room, label = 'Edit state') => order(label, 'data/export', '', () => edit(room));

/** Opens the editor. @param {string} room @param {string} [backup] the time of a backup whose state it offers */
export function edit(room, backup) {
  base = null;
  text.value = '';
  say($('editor-name'), visible(room));
  $('editor-sources').replaceChildren(
    button('Current', () => attempt(() => read(room))),
    button('Before the last edit', () => attempt(() => offerUndo(room))),
    button('From a backup', () => attempt(() => askForBackup(room))),
    button('Open a file', () => file.click()),
    button('Download', () => base && download(`${room}.json`, [formatted(base)])));
  $('editor').showModal();
  attempt(async () => {
    await read(room);
    if (backup) await readBackup(room, backup);
  });
}

/** @param {string} label @param {() => unknown} click */
function button(label, click) {
  const b = h('button', { type: 'button' }, label);
  b.addEventListener('click', oneAtATime(click));
  return b;
}

/** Withdraws the review, does something, and shows its error. @param {() => Promise<void>} [work] */
async function attempt(work) {
  $('editor-changes').replaceChildren();
  $('editor-orders').replaceChildren(order('Review changes', 'data/import', '', () => attempt(review), 'strong'));
  sayOrHide($('editor-error'), '');
  try {
    await work?.();
  } catch (err) {
    sayOrHide($('editor-error'), visible(message(err)));
  }
  applyRules();
}

/** @param {string} room */
async function read(room) {
  /** @type {Exported} */
  const now = await post('/v1/data/export', { room, with_order: true }); // which limits the size
  if ($('editor-name').textContent !== visible(room)) return; // another room has been opened
  base = now;
  origin = {};
  text.value = formatted(now.state);
  sayOrHide($('editor-note'), now.saved && `The room does not start. This is its state of ${clock(now.saved)}.`);
}

/** @param {string} room @param {string} from */
async function readEarlier(room, from) {
  /** @type {Exported} */
  const earlier = await post('/v1/data/export', { room, from }, 120);
  if (base?.room === room) await offer(earlier, `The state of ${clock(earlier.saved ?? '')}.`);
}

/** Shows what undoing the room's latest change would do. @param {string} room */
async function offerUndo(room) {
  await read(room);
  const plan = await new Plan({ action: 'undo', target: room }).make();
  if (base?.room !== room) return;
  sayOrHide($('editor-note'), ['This takes back only what the last edit changed.', ...plan.warnings].join(' '));
  await review(async (_to, _state, dryRun) => {
    if (!dryRun) await plan.apply();
    if (plan.problems.length) throw new Error(plan.problems[0][1]);
    return plan.first ?? { changes: [], count: 0 };
  });
}

/** @param {string} room */
async function askForBackup(room) {
  const [age] = await ask({ title: 'Read a backup', ok: 'Read', text: 'Nothing changes until you apply the difference.',
    fields: [{ label: 'the newest that is at least this old, such as 1s, 3h or 1d', value: '1d' }] }) ?? [];
  if (age) await readBackup(room, inThisZone(age));
}

/** @param {string} room @param {string} from an age or a time */
async function readBackup(room, from) {
  sayOrHide($('editor-note'), 'Reading the backup…');
  try {
    await readEarlier(room, from);
  } catch (err) {
    sayOrHide($('editor-note'), '');
    throw err;
  }
}

/** Shows what restoring a state would change. @param {Exported} earlier @param {string} note */
async function offer(earlier, note) {
  if (!base) return;
  await read(base.room);
  if (earlier.room.split('/')[0] !== base.room.split('/')[0] || earlier.field || earlier.state_version !== base.state_version) {
    throw new Error(`This is not the whole state of a room of this kind, in state version ${base.state_version}.`);
  }
  text.value = formatted(earlier.state);
  origin = { as_of: asOf(earlier), source: earlier.room };
  sayOrHide($('editor-note'), visible(`${note} ${earlier.lost ? `The game's build has no place for ${earlier.lost.join(', ')}. ` : ''}${RESTORE_WARNING}`));
  await review();
}

file.addEventListener('change', () => attempt(async () => {
  const chosen = file.files?.[0];
  if (!chosen) return;
  const bytes = new Uint8Array(await chosen.arrayBuffer());
  file.value = '';
  const encoding = bytes[0] === 0xff ? 'utf-16le' : bytes[0] === 0xfe ? 'utf-16be' : 'utf-8'; // by the byte-order mark
  if (bytes[0] === 0x1f || bytes[0] === 0x53) throw new Error(`To restore from this backup, use ${command('data restore')} ${base?.room} --from FILE.`);
  const json = new TextDecoder(encoding, { fatal: true }).decode(bytes);
  if (json.includes('\0')) throw new Error(`Save ${chosen.name} as UTF-8.`);
  const earlier = JSON.parse(json);
  if (typeof earlier?.room !== 'string') throw new Error(`${chosen.name} is not the export of a room.`);
  await offer(earlier, `From ${chosen.name}.`);
}));

text.addEventListener('input', () => attempt());

/**
 * Sends the editor's text as it is, so that numbers keep their digits. If the room has changed since it was read, it sends
 * that state too, and the room applies only the difference.
 * @param {Exported} to @param {string} state @param {boolean} dryRun
 */
function send(to, state, dryRun) {
  JSON.parse(state); // its error names the place
  const head = JSON.stringify({ room: to.room, revision: to.revision, state_version: to.state_version, dry_run: dryRun, ...origin }).slice(0, -1);
  return postJSON('/v1/data/import', `${head},"state":${state}}`).catch((err) => {
    if (!(err instanceof Refused && err.status === 409)) throw err;
    return postJSON('/v1/data/import', `${head},"edit":{"before":${JSON.stringify(to.state)},"after":${state}}}`);
  });
}

/** @param {Change[]} changes */
export function changeTable(changes) {
  const cell = (/** @type {string | undefined} */ value) => h('div', { class: 'wrap' }, visible(value ?? '(none)'));
  return table(['field', 'now', 'new'], changes.map((c) => [cell(c.field || 'state'), cell(c.old), cell(c.new)]));
}

/** Shows what a change would do, and offers to apply it. @param {typeof send} [change] */
async function review(change = send) {
  const to = base, state = text.value;
  if (!to) return;
  /** @type {{changes: Change[], count: number}} */
  const { changes, count } = await change(to, state, true);
  if (base !== to || text.value !== state) return;
  $('editor-changes').replaceChildren(
    h('p', {}, count ? `${some(count, 'change')}${count > changes.length ? `; the first ${changes.length}` : ''}:` : 'No changes.'),
    count ? changeTable(changes) : '');
  if (!count) return;
  $('editor-orders').replaceChildren(order(`Apply ${some(count, 'change')}`, 'data/import', '', () => attempt(async () => {
    await change(to, state, false);
    await act('The state was replaced. "Before the last edit" takes that back.', () => read(to.room));
  }), 'strong danger'));
}
