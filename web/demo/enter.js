// The way into a room, which the pages of the small samples share.
/// <reference path="limpet-kinds.d.ts" />
import { connect } from './client/limpet.js';
import { explain, showOverlay } from './client/overlay.js';
import { oneAtATime } from './common/buttons.js';
import { heldRoom, linkedRoom, savedName, saveName, sitDown } from './seat.js';

/** @param {string} id @returns {any} */
export const $ = (id) => document.getElementById(id);
/** @param {string} text */
export const note = (text) => { $('notice').textContent = text; };

/**
 * Joins when the page's form is sent: the room that the link names, or any with a free seat. After a reload it joins at once.
 * @template {'board' | 'cards' | 'chat'} K
 * @param {K} kind
 * @param {object} how
 * @param {(room: import('./client/limpet.js').Room<K>) => string | undefined} how.nameIn returns the player's name in the room's state
 * @param {import('./client/limpet.js').Filter} [how.filter] selects the rooms with a free seat
 * @param {(room: import('./client/limpet.js').Room<K>) => void} play
 */
export function enter(kind, { nameIn, filter }, play) {
  const client = connect(), overlay = showOverlay(client);
  const join = oneAtATime(async (/** @type {string} */ name) => {
    const data = { name: savedName() };
    try {
      const room = overlay.watch(await client.join(kind, name, { data, filter: name ? undefined : filter }));
      sitDown(room, data, { name: nameIn(room) });
      note('');
      $('enter').hidden = true;
      $('room').hidden = false;
      $('link').href = `#${room.name}`;
      room.on('failed', ({ reason, text }) => { if (reason === 'refused') note(text); });
      play(room);
    } catch (/** @type {any} */ err) {
      $('enter').hidden = false;
      note(err.reason ? explain(err) : err.message);
    }
  }, $('enter').querySelectorAll('button'));

  $('name').value = savedName();
  $('enter').onsubmit = (/** @type {Event} */ event) => {
    event.preventDefault();
    saveName($('name').value.trim());
    join(linkedRoom());
  };
  addEventListener('hashchange', () => location.reload());
  if (heldRoom(kind)) {
    $('enter').hidden = true;
    note('Returning to your seat …');
    join(heldRoom(kind));
  }
}

/**
 * Returns a function that sends a move, unless the room has not answered the previous one yet.
 * @template {'board' | 'cards'} K
 * @param {import('./client/limpet.js').Room<K>} room
 */
export function mover(room) {
  let last = 0;
  return (/** @type {Parameters<typeof room.send>[0]} */ move) => {
    if (room.applied >= last) last = room.send(move);
  };
}

/** Adds an element to another one. @param {any} to @param {string} tag @param {string} [text] */
export function add(to, tag, text = '') {
  return to.appendChild(Object.assign(document.createElement(tag), { textContent: text }));
}
