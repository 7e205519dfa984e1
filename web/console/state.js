// What a room shows all its members, and which fields it sends most for.
import { get } from './api.js';
import { $, say } from './dom.js';
import { command } from './installation.js';
import { count, message, visible } from './text.js';

const MOST = 200_000; // characters of a state that are shown
const box = /** @type {HTMLDetailsElement} */ ($('room-state'));

/** @param {string} text @param {string} [fields] */
function show(text, fields = '') {
  say($('state-text'), text);
  say($('state-fields'), fields);
}

/** Shows the state of a room, as long as somebody looks at it. @param {string | undefined} room */
export async function showState(room) {
  if (box.dataset.room !== room) {
    box.dataset.room = room;
    show('');
  }
  if (!box.open || !room) return;
  try {
    const answer = await get(`/v1/room/state?room=${encodeURIComponent(room)}`);
    if (box.dataset.room === room) show(textOf(answer), sharesOf(answer));
  } catch (err) {
    if (box.dataset.room === room) show(message(err));
  }
}

/** @param {{room: string, state: unknown}} answer */
function textOf({ room, state }) {
  if (state === null) return 'This room has no shared state.';
  const text = visible(JSON.stringify(state, null, 2));
  return text.length <= MOST ? text
    : `${text.slice(0, MOST)}\n… ${count(text.length - MOST)} more characters: ${command('room')} ${room} --state`;
}

/** @param {{fields: {field: string, share: number}[]}} answer */
function sharesOf({ fields }) {
  const top = fields.filter((f) => f.field && f.share >= 0.01).slice(0, 8);
  return top.length ? `Traffic by field: ${top.map((f) => `${f.field} ${Math.round(100 * f.share)} %`).join(', ')}` : '';
}

box.addEventListener('toggle', () => showState(box.dataset.room));
