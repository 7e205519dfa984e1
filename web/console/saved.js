// The page of rooms in the store, whether or not they run.
import { get, post } from './api.js';
import { act, ask } from './asking.js';
import { $, Rows, blank, cells, h, say, table } from './dom.js';
import { editButton } from './editor.js';
import { reworded } from './installation.js';
import { userName } from './names.js';
import { applyRules, order } from './orders.js';
import { go } from './pages.js';
import { open } from './room.js';
import { bytes, clock, count, message, some, visible } from './text.js';

/**
 * @typedef {{room: string, bytes: number, used: string, live: boolean, host?: string, aside?: boolean, ends?: string}} Saved
 * @typedef {{kind: string, rooms: number, bytes: number}} Kind
 */

const MOST = 100; // rooms that are shown
const DAY = 86_400;
const form = /** @type {HTMLFormElement} */ ($('saved-form'));

form.addEventListener('submit', (e) => {
  e.preventDefault();
  shown = '';
  go('saved', /** @type {Record<string, string>} */ (Object.fromEntries(new FormData(form))));
});
$('saved-orders').append(order('Remove unused rooms', 'remove-saved', '', removeUnused, 'bad'));

const rows = new Rows($('saved-rooms').tBodies[0], (/** @type {Saved} */ r) => {
  const row = blank(4, [1]);
  row.tabIndex = 0;
  const look = () => (row.dataset.live ? open(r.room) : inspect(r.room));
  row.addEventListener('click', look);
  row.addEventListener('keydown', (e) => { if (e.key === 'Enter') look(); });
  return row;
}, (row, r) => {
  row.dataset.live = r.live ? 'live' : '';
  cells(row, visible(r.room), bytes(r.bytes), r.live ? `now, on ${r.host}` : clock(r.used), r.aside ? 'archived' : r.ends ? `until ${clock(r.ends)}` : r.live ? 'live' : 'indefinite');
});

let shown = '';

/** Looks through the store once for each question: that may take it some seconds. @param {unknown} _ @param {Record<string, string>} question */
export async function refresh(_, question) {
  const asked = JSON.stringify(question);
  if (shown === asked) return;
  shown = asked;
  /** @type {Saved[]} */
  let rooms = [];
  /** @type {Map<string, Kind>} */
  const kinds = new Map();
  const { kind, name, order: by = 'size' } = question;
  for (let after = ''; ;) {
    const page = await get('/v1/saved', { kind, name, order: by, limit: MOST, after }).catch((err) => {
      if (shown === asked) shown = ''; // the next refresh asks again
      throw err;
    });
    if (shown !== asked) return;
    rooms = [...rooms, ...page.rooms].sort((a, b) => (by === 'size' ? b.bytes - a.bytes : Date.parse(a.used) - Date.parse(b.used))).slice(0, MOST);
    for (const k of page.kinds) {
      const sum = kinds.get(k.kind) ?? { kind: k.kind, rooms: 0, bytes: 0 };
      kinds.set(k.kind, { ...sum, rooms: sum.rooms + k.rooms, bytes: sum.bytes + k.bytes });
    }
    show(rooms, [...kinds.values()], !page.next);
    after = page.next;
    if (!after) return;
  }
}

/** @param {Saved[]} rooms @param {Kind[]} kinds @param {boolean} whole */
function show(rooms, kinds, whole) {
  rows.show(rooms, (r) => r.room);
  const all = kinds.reduce((n, k) => n + k.rooms, 0), size = kinds.reduce((n, k) => n + k.bytes, 0);
  say($('saved-note'), `${some(all, 'room')}, ${bytes(size)}${whole ? '' : ' so far, scanning…'}${rooms.length < all ? `; showing the first ${rooms.length}:` : ''}`);
  $('saved-kinds').replaceChildren(kinds.length > 1 ? table(['kind', 'rooms', 'size'], kinds.sort((a, b) => b.bytes - a.bytes).map((k) => [k.kind, count(k.rooms), bytes(k.bytes)])) : '');
}

/** Looks into a saved room. @param {string} room */
async function inspect(room) {
  const body = $('saved-body');
  say($('saved-name'), visible(room));
  body.replaceChildren(h('p', { class: 'soft' }, 'Loading…'));
  $('saved-room').showModal();
  try {
    const r = await get('/v1/saved/room', { room });
    body.replaceChildren(...[
      `${bytes(r.bytes)}${r.saved ? `, saved ${clock(r.saved)}` : ''}, state version ${r.state_version}`, reworded(r.kept.charAt(0).toUpperCase() + r.kept.slice(1)),
      r.error && `Unreadable: ${r.error}`, r.tasks ? `${some(r.tasks, 'task')} pending` : '',
    ].filter(Boolean).map((text) => h('p', {}, visible(text))),
    h('p', {}, r.members.length ? 'Members: ' : 'No members.',
      ...r.members.flatMap((/** @type {{id: number, user: string}} */ m, /** @type {number} */ i) => [i ? ', ' : '', m.user ? userName(m.user) : String(m.id)])),
    h('pre', { tabindex: 0 }, r.state == null ? '' : visible(JSON.stringify(r.state, null, 2))),
    h('div', { class: 'line end' }, r.aside ? order('Unarchive', 'put-back', '', () => putBack(room)) : editButton(room), order('Remove', 'remove-saved', '', () => remove(room), 'bad')));
  } catch (err) {
    body.replaceChildren(h('p', {}, message(err)));
  }
  applyRules();
}

/** @param {string} room */
async function remove(room) {
  if (!await ask({ title: `Remove ${room}?`, text: 'Returning players see that the room has ended. Unless it is an archive, you can undo this under Changes for 7 days.', ok: 'Remove', bad: true })) return;
  if (await act(`${room} was removed`, () => post('/v1/saved/remove', { room }))) {
    $('saved-room').close();
    shown = '';
  }
}

/** Makes what was set aside the room again. @param {string} room */
async function putBack(room) {
  if (!await ask({ title: `Unarchive ${room}?`, text: 'The room is restored under its original name, unless that name is in use.', ok: 'Unarchive' })) return;
  if (await act(`${room} was unarchived`, () => post('/v1/put-back', { room }))) {
    $('saved-room').close();
    shown = '';
  }
}

/** Removes all rooms of a kind that nobody has used for long, once the operator has seen how many those are. */
async function removeUnused() {
  const answer = await ask({ title: 'Remove unused rooms', text: 'You will see the number of matching rooms before anything is removed.', ok: 'Count',
    fields: [{ label: 'kind', value: form.kind.value }, { label: 'unused for', choices: [[`${DAY}`, 'a day'], [`${7 * DAY}`, 'a week'], [`${30 * DAY}`, '30 days'], [`${365 * DAY}`, 'a year']], value: `${30 * DAY}` }] });
  if (!answer) return;
  const [kind, unused] = [answer[0].trim(), Number(answer[1])];
  let found = { rooms: 0, bytes: 0 };
  if (!await act('Counted', async () => { found = await removeAll({ kind, unused, dry_run: true }); return `${some(found.rooms, 'room')} found`; }) || !found.rooms) return;
  if (!await ask({ title: `Remove ${some(found.rooms, 'room')} of ${kind}?`, text: `Their saved state (${bytes(found.bytes)}) is deleted. Changes lists the way back for 7 days.`, ok: 'Remove', bad: true })) return;
  await act('', async () => { const gone = await removeAll({ kind, unused }); return `${some(gone.rooms, 'room')} removed, ${bytes(gone.bytes)}`; });
  shown = '';
}

/** Goes on until the whole store has been looked at. @param {{kind: string, unused: number, dry_run?: boolean}} which */
async function removeAll(which) {
  const sum = { rooms: 0, bytes: 0 };
  for (let after = ''; ;) {
    const a = await post('/v1/saved/remove', { ...which, after });
    sum.rooms += a.rooms;
    sum.bytes += a.bytes;
    after = a.next;
    if (!after) return sum;
  }
}
