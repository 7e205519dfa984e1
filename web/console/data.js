// Searches in the state of stored rooms, the repair of a field in all of them, and the export and deletion of a user.
import { post, Refused } from './api.js';
import { act, ask } from './asking.js';
import { $, h, say, table } from './dom.js';
import { asOf, download, editButton, formatted, RESTORE_WARNING } from './editor.js';
import { userLink } from './events.js';
import { command } from './installation.js';
import { applyRules, order } from './orders.js';
import { count, message, quoted, some, visible } from './text.js';

/** @typedef {{room: string, found?: string, error?: string}} Found */

const MOST = 100; // rooms that are shown
const MAX_DOWNLOAD = 200e6; // characters
const form = /** @type {HTMLFormElement} */ ($('find-form'));
const stop = h('button', { type: 'button', hidden: true }, 'Stop');

/** Identifies the scan that may continue. */
let current = {};

stop.addEventListener('click', () => {
  current = {};
  stop.hidden = true;
  say($('find-note'), `Stopped. ${$('find-note').textContent}`);
});

const asked = () => ({ kind: form.kind.value.trim(), where: form.where.value });
const findButton = order('Find', 'data/scan', '', () => {}, 'strong');
findButton.type = 'submit';
form.append(findButton, order('Download as JSON lines', 'data/scan', '', () => form.reportValidity() && exportKind()),
  order('Restore a field', 'data/import', '', () => form.reportValidity() && restoreField()), stop);
form.addEventListener('submit', (e) => {
  e.preventDefault();
  scan(asked());
});

/**
 * Scans the store, and shows the progress and the first results. It resolves with false if it is incomplete.
 * @param {Record<string, unknown>} what @param {(rooms: Found[]) => unknown} [visit]
 */
async function scan(what, visit) {
  const mine = current = {};
  /** @type {Found[]} */
  let shown = [];
  /** @type {string[] | undefined} */
  let unknown;
  let scanned = 0, found = 0, failed = 0, after = '';
  stop.hidden = false;
  $('find-rooms').replaceChildren();
  say($('find-note'), 'Reading…');
  try {
    do {
      const page = await post('/v1/data/scan', { ...what, after });
      if (current !== mine) return false;
      await visit?.(page.rooms);
      if (current !== mine) return false;
      [scanned, found, failed, after] = [scanned + page.scanned, found + page.rooms.length, failed + page.failed.length, page.next];
      unknown = (unknown ?? page.unknown).filter((/** @type {string} */ name) => page.unknown.includes(name));
      if (shown.length < MOST && page.failed.length + page.rooms.length) show(shown = [...shown, ...page.failed, ...page.rooms].slice(0, MOST));
      say($('find-note'), [`${count(found)} of ${some(scanned, 'stored room')}`, what.mentions && ` mention ${quoted(String(what.mentions))}`,
        after && ' so far', failed && `; ${count(failed)} unreadable`, found > MOST && `; showing the first ${MOST}`,
        !after && scanned && unknown?.length && `; no room has ${visible(unknown.join(' or '))}`, '.'].filter(Boolean).join(''));
    } while (after);
  } catch (err) {
    if (current === mine) say($('find-note'), visible(message(err)));
    return false;
  } finally {
    if (current === mine) stop.hidden = true;
  }
  return !failed;
}

/** @param {Found[]} rooms */
function show(rooms) {
  $('find-rooms').replaceChildren(table(['room', '', 'found', 'user of that name'], rooms.map((r) => [
    visible(r.room), editButton(r.room), h('div', { class: 'wrap' }, visible(r.error ?? r.found ?? '')), userLink(r.room.slice(r.room.indexOf('/') + 1))])));
  applyRules();
}

async function exportKind() {
  const what = asked();
  /** @type {string[]} */
  const parts = [];
  let size = 0;
  const complete = await scan({ ...what, states: true }, (rooms) => {
    const lines = rooms.map((r) => `${JSON.stringify(r)}\n`).join('');
    if ((size += lines.length) > MAX_DOWNLOAD) throw new Error(`This is too much for a browser: use ${command('data export')} ${what.kind}.`);
    parts.push(lines);
  });
  if (complete) download(`${what.kind}.jsonl`, parts);
}

/** Gives all selected rooms one field of their originals back, after showing what would change. */
async function restoreField() {
  const what = asked();
  const [field] = await ask({ title: `Restore a field in rooms of the kind ${quoted(what.kind)}`, ok: 'Review changes', fields: [{ label: 'field, such as Items' }],
    text: 'Each room gets the value that it had before a deploy lost it. Roll back or fix the build first.' }) ?? [];
  if (!field) return;
  /** @type {{room: string, revision: string}[]} */
  const orders = [];
  /** @type {Found[]} */
  const changes = [];
  /** @type {Found[]} */
  const failed = [];
  /** @param {string} room @param {() => Promise<unknown>} work */
  const attempt = (room, work) => work().catch((err) => failed.push({ room, error: message(err) }));
  /** @param {string} room */
  const check = async (room) => {
    const kept = await post('/v1/data/export', { room, field, from: 'kept' }).catch((err) => { if (!(err instanceof Refused && err.status === 404)) throw err; });
    if (!kept) return;
    const o = { room, field, state: kept.state, state_version: kept.state_version, as_of: asOf(kept) };
    const would = await post('/v1/data/import', { ...o, dry_run: true });
    if (!would.count) return;
    orders.push({ ...o, revision: would.revision });
    changes.push({ room, found: would.changes.map((/** @type {any} */ c) => `${c.field}: ${c.old ?? '(none)'} → ${c.new ?? '(none)'}`).join(', ') });
  };
  const complete = await scan(what, async (rooms) => {
    const mine = current;
    for (let i = 0; i < rooms.length && current === mine; i += 8) await Promise.all(rooms.slice(i, i + 8).map((r) => attempt(r.room, () => check(r.room))));
  });
  if (!complete) return;
  const report = (/** @type {string} */ text) => {
    show([...failed, ...changes].slice(0, MOST));
    say($('find-note'), `${text}${failed.length ? `; ${count(failed.length)} failed` : ''}.`);
  };
  report(`${some(orders.length, 'room')} would change`);
  if (!orders.length || !await ask({ title: `Change ${some(orders.length, 'room')}?`, ok: 'Restore', bad: true,
    text: visible(`For example, ${changes[0].room}: ${changes[0].found?.slice(0, 200)}. ${RESTORE_WARNING}`) })) return;
  const mine = current = {};
  let changed = 0;
  stop.hidden = false;
  for (const o of orders) {
    await attempt(o.room, () => post('/v1/data/import', o).then(() => changed++));
    say($('find-note'), `${count(changed)} of ${some(orders.length, 'room')} changed so far.`);
    if (current !== mine) break;
  }
  stop.hidden = true;
  report(`${count(changed)} of ${some(orders.length, 'room')} changed`);
}

/** @param {string} user */
export const nobody = (user) => `No player has the ID “${quoted(user)}”`;

/** Makes the buttons for a user's data. @param {string} user @param {() => void} deleted */
export const userButtons = (user, deleted) => [
  order('Export data', 'data/export-user', '', () => act('The export was downloaded', async () => {
    const data = await post('/v1/data/export-user', { user });
    if (data.unknown) throw new Error(`${nobody(user)}, so there is nothing to export.`);
    download(`${user}.json`, [formatted(data)]);
  })),
  order('Delete data', 'delete-user', '', async () => {
    if (!await ask({ title: `Delete the data of ${quoted(user)}?`, ok: 'Delete', bad: true,
      text: 'The player\'s rooms, entries in global rooms and history are deleted permanently. The player is banned for an hour.' })) return;
    await act('', async () => {
      const d = await post('/v1/delete-user', { user });
      if (d.unknown) return `${nobody(user)}, so there was nothing to delete.`;
      if (!d.done) return visible(`The deletion is recorded, and hosts will finish it. It waits for ${d.waiting}`);
      deleted();
      scan({ mentions: user });
      return `${quoted(user)} was deleted, with ${some(d.erased.length, 'room')}`;
    });
  }, 'bad')];
