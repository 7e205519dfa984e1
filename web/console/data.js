// Searches in the state of stored rooms, the repair of a field in all of them, and the export and deletion of a user.
import { post } from './api.js';
import { act, ask } from './asking.js';
import { $, h, say, table } from './dom.js';
import { download, editButton, formatted } from './editor.js';
import { userLink } from './events.js';
import { described, learnName } from './names.js';
import { command } from './installation.js';
import { applyRules, order } from './orders.js';
import { repairDeploy } from './restore.js';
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
  order('Restore a field', 'data/apply', '', () => form.reportValidity() && restoreField()), stop);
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

function restoreField() {
  current = {}; // which ends a scan
  stop.hidden = true;
  repairDeploy(asked(), { note: $('find-note'), rooms: $('find-rooms') }).catch((err) => say($('find-note'), visible(message(err))));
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
    const who = await described(user);
    if (!await ask({ title: `Delete the data of ${who}?`, ok: 'Delete', bad: true,
      text: 'The player\'s rooms, entries in global rooms and history are deleted permanently. The player is banned for an hour.' })) return;
    await act('', async () => {
      const d = await post('/v1/delete-user', { user });
      if (d.unknown) return `${nobody(user)}, so there was nothing to delete.`;
      if (!d.done) return visible(`The deletion is recorded, and hosts will finish it. It waits for ${d.waiting}`);
      deleted();
      scan({ mentions: user });
      learnName(user, '', []);
      return `${who} was deleted, with ${some(d.erased.length, 'room')}`;
    });
  }, 'bad')];
