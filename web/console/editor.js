// The dialog that edits a room's state, or restores an earlier one.
import { post, postJSON } from './api.js';
import { act, ask } from './asking.js';
import { $, h, say, sayOrHide, table } from './dom.js';
import { applyRules, order } from './orders.js';
import { clock, message, some, visible } from './text.js';

/**
 * @typedef {{room: string, field?: string, state_version: number, revision: string, saved?: string, lost?: string[], state: unknown}} Exported
 * @typedef {{field: string, old?: string, new?: string}} Change
 */

export const RESTORE_WARNING = 'Other rooms stay as they are: what this gives back may have been spent or traded since, and then exists twice.';

const text = /** @type {HTMLTextAreaElement} */ ($('editor-text'));
const file = /** @type {HTMLInputElement} */ ($('editor-file'));

/** The state that the room had when it was read. @type {Exported | null} */
let base = null;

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
export const editButton = (room) => order('Edit state', 'data/export', '', () => edit(room));

/** @param {string} room */
function edit(room) {
  base = null;
  text.value = '';
  say($('editor-name'), visible(room));
  $('editor-sources').replaceChildren(
    button('Current', () => attempt(() => read(room))),
    button('Before the last edit', () => attempt(() => readEarlier(room, 'import'))),
    button('Kept in a deploy', () => attempt(() => readEarlier(room, 'kept'))),
    button('From a backup', () => attempt(() => readBackup(room))),
    button('Open a file', () => file.click()),
    button('Download', () => base && download(`${room}.json`, [formatted(base)])));
  $('editor').showModal();
  attempt(() => read(room));
}

/** @param {string} label @param {() => unknown} click */
function button(label, click) {
  const b = h('button', { type: 'button' }, label);
  b.addEventListener('click', click);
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
  const now = await post('/v1/data/export', { room });
  if ($('editor-name').textContent !== visible(room)) return; // another room has been opened
  base = now;
  text.value = formatted(now.state);
  sayOrHide($('editor-note'), now.saved && `The room does not start. This is its state of ${clock(now.saved)}.`);
}

/** @param {string} room @param {string} from */
async function readEarlier(room, from) {
  /** @type {Exported} */
  const earlier = await post('/v1/data/export', { room, from }, 120);
  if (base?.room === room) await offer(earlier, `The state of ${new Date(earlier.saved ?? '').toLocaleString()}.`);
}

/** @param {string} room */
async function readBackup(room) {
  const [age] = await ask({ title: 'Read a scheduled backup', ok: 'Read', text: 'Nothing changes until you apply the difference.',
    fields: [{ label: 'the newest that is at least this old, such as 1s, 3h or 1d', value: '1d' }] }) ?? [];
  if (!age) return;
  sayOrHide($('editor-note'), 'Reading the backup…');
  try {
    await readEarlier(room, age.trim());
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
  sayOrHide($('editor-note'), visible(`${note} ${earlier.lost ? `The game's build has no place for ${earlier.lost.join(', ')}. ` : ''}${RESTORE_WARNING}`));
  await review();
}

file.addEventListener('change', () => attempt(async () => {
  const chosen = file.files?.[0];
  if (!chosen) return;
  const bytes = new Uint8Array(await chosen.arrayBuffer());
  file.value = '';
  const encoding = bytes[0] === 0xff || bytes[1] === 0 ? 'utf-16le' : bytes[0] === 0xfe || bytes[0] === 0 ? 'utf-16be' : 'utf-8';
  if (bytes[0] === 0x1f || bytes[0] === 0x53) throw new Error(`To restore from this backup, use limpet data restore ${base?.room} --from FILE.`);
  const earlier = JSON.parse(new TextDecoder(encoding, { fatal: true }).decode(bytes));
  if (typeof earlier?.room !== 'string') throw new Error(`${chosen.name} is not the export of a room.`);
  await offer(earlier, `From ${chosen.name}.`);
}));

text.addEventListener('input', () => attempt());

/** Sends the editor's text as it is, so that numbers keep their digits. @param {Exported} to @param {string} state @param {boolean} dryRun */
function send({ room, revision, state_version }, state, dryRun) {
  JSON.parse(state); // its error names the place
  return postJSON('/v1/data/import', `${JSON.stringify({ room, revision, state_version, dry_run: dryRun }).slice(0, -1)},"state":${state}}`);
}

async function review() {
  const to = base, state = text.value;
  if (!to) return;
  /** @type {{changes: Change[], count: number}} */
  const { changes, count } = await send(to, state, true);
  if (base !== to || text.value !== state) return;
  const cell = (/** @type {string | undefined} */ value) => h('div', { class: 'wrap' }, visible(value ?? '(none)'));
  $('editor-changes').replaceChildren(
    h('p', {}, count ? `${some(count, 'change')}${count > changes.length ? `; the first ${changes.length}` : ''}:` : 'No changes.'),
    count ? table(['field', 'now', 'new'], changes.map((c) => [cell(c.field || 'state'), cell(c.old), cell(c.new)])) : '');
  if (!count) return;
  $('editor-orders').replaceChildren(order(`Apply ${some(count, 'change')}`, 'data/import', '', () => attempt(async () => {
    await send(to, state, false);
    await act('The state was replaced. The previous one is under "Before the last edit".', () => read(to.room));
  }), 'strong danger'));
}
