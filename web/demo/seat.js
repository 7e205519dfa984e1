// The player's name and seats, which all pages of the demo share. Each tab has its own, so that one browser can hold several players.
/// <reference path="limpet-kinds.d.ts" />

const NAME = 'limpet.name';

/** Returns the name that this tab has played under, or else the browser's latest, or ''. */
export const savedName = () => sessionStorage.getItem(NAME) ?? localStorage.getItem(NAME) ?? '';

/** @param {string} name */
export function saveName(name) {
  sessionStorage.setItem(NAME, name);
  localStorage.setItem(NAME, name);
}

/** Returns the room that the page's address names, or ''. */
export const linkedRoom = () => /^#([\w.~-]{1,64})$/.exec(location.hash)?.[1] ?? '';

/** Returns the room in which this tab has a seat, unless the address names another, or ''. @param {string} kind */
export function heldRoom(kind) {
  const held = sessionStorage.getItem(`limpet.seat:${kind}`) ?? '';
  return [held, ''].includes(linkedRoom()) ? held : '';
}

/**
 * Remembers a room that the player has joined, for a reload, until she leaves it. A seat that she has taken back still has her
 * earlier name, which is then replaced.
 * @param {import('./client/limpet.js').Room<any>} room
 * @param {{name: string, hue?: number}} wanted @param {{name?: string, hue?: number}} [shown] her row in the room's state
 */
export function sitDown(room, wanted, shown) {
  const key = `limpet.seat:${room.kind}`;
  sessionStorage.setItem(key, room.name);
  sessionStorage.setItem(NAME, savedName());
  history.replaceState(null, '', `#${room.name}`);
  room.on('left', ({ reason }) => { if (reason === 'left') sessionStorage.removeItem(key); });
  if (shown?.name !== wanted.name || shown.hue !== wanted.hue) room.send({ type: 'Rename', ...wanted });
}
