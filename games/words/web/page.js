// What the parts of the page share: the connection, the player's profile, and the view that is open.
/// <reference path="limpet-kinds.d.ts" />
import { connect } from './client/limpet.js';
import { explain, showOverlay } from './client/overlay.js';

// All windows of a browser are one player, unless the address has ?new.
export const query = new URLSearchParams(location.search);
export const client = connect({ guest: query.has('new') ? sessionStorage : true });
export const overlay = showOverlay(client);
export const profile = await overlay.watch(client.join('profile'));

/** @param {string} id @returns {any} */
export const $ = (id) => document.getElementById(id);

/** Returns an element. Strings become its text, never HTML. @param {string} tag @param {object} properties @param {(Node | string)[]} children */
export function element(tag, properties, ...children) {
  const made = Object.assign(document.createElement(tag), properties);
  made.append(...children);
  return made;
}

/** Returns a short name for a user ID. @param {string} user */
export const nameOf = (user) => (user === client.user ? 'You' : user.replace(/^guest~(.{4}).*/, 'Guest $1'));

/**
 * Returns a listener that ignores further events until work has finished, and tells the player why it has failed.
 * @param {(event: any) => unknown} work
 */
export function action(work) {
  let busy = false;
  return async (/** @type {Event} */ event) => {
    event.preventDefault();
    if (busy || event instanceof MouseEvent && event.detail > 1) return;
    busy = true;
    try {
      await work(event);
    } catch (/** @type {any} */ err) {
      overlay.say(err.reason === 'refused' ? err.text : err.reason ? explain(err) : err.message);
    } finally {
      busy = false;
    }
  };
}

/** @param {string} text @param {() => unknown} work */
export const button = (text, work) => element('button', { onclick: action(work) }, text);

/** The room of the open view. @type {import('./client/limpet.js').Room<any> | undefined} */
let current;

/** Shows a view, and steps away from the room of the previous one, which keeps the seat. @param {string} view @param {typeof current} [room] */
export function show(view, room) {
  const previous = current;
  current = room;
  previous?.stepAway();
  for (const main of document.querySelectorAll('main')) main.hidden = main.id !== view;
  $('to-matches').ariaCurrent = view.startsWith('match');
  $('to-guild').ariaCurrent = !view.startsWith('match');
  room?.on('failed', ({ text }) => overlay.say(text));
  room?.on('left', (why) => {
    if (room !== current) return;
    if (why.reason !== 'left') overlay.say(why.text || explain(why));
    show('matches');
  });
}
