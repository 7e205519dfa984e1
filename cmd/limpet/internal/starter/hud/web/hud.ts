// The parts of the page around the game: the state of the connection, and the list of players.
import type { Client, LimpetError, Room } from './client/limpet.js';
import { explain, interruptions, retrying } from './players.js';

export const $ = (id: string) => document.getElementById(id)!;

/** Shows the state of the connection from now on, and returns the room once it is joined. */
export async function showConnection<K extends string>(client: Client, joining: Promise<Room<K>>) {
  $('again').onclick = () => location.reload();
  // After a deploy, the new page takes over the player's seat.
  client.on('update', ({ reload }) => (reload ? location.reload() : flash('A new version is available.', 15)));
  const stop = client.on('waiting', ({ text }) => cover(retrying(text)));
  const stopFull = client.on('full', () => cover('The server is full. You will get in when a place is free…'));
  const room = await joining.finally(stop).finally(stopFull).catch((err: LimpetError) => {
    cover(explain(err), true);
    throw err;
  });
  cover('');
  showStatus(room);
  room.on('left', (why) => cover(explain(why), true));
  room.on('waiting', () => flash('Waiting for the server…', 2));
  room.on('notice', ({ text }) => flash(text, 15)); // from operators, such as "Restarting in five minutes"
  room.on('mismatch', () => flash('The game is being updated…', 300)); // rooms get a new build before the page does
  return room;
}

const shown = new Set<{ status: string }>();

/** Covers the game while this room, or another one that was passed here, is interrupted. The player keeps the seat. */
export function showStatus<K extends string>(room: Room<K>) {
  shown.add(room);
  room.on('status', ({ status }) => {
    if (status === 'left') shown.delete(room);
    const isFinal = !$('again').hidden;
    if (!isFinal) cover([...shown].map((r) => interruptions[r.status]).find(Boolean) ?? '');
  });
}

function cover(text: string, final = false) {
  $('why').textContent = text;
  $('status').hidden = !text;
  $('status').classList.toggle('busy', !final);
  $('again').hidden = !final;
}

/** Makes a double tap act once: it ignores further calls until act has finished, and for at least half a second. */
export function once<Args extends unknown[]>(act: (...args: Args) => unknown) {
  let busy = false;
  return (...args: Args) => {
    if (busy) return;
    const done = act(...args);
    busy = true;
    void Promise.allSettled([done, new Promise((resolve) => setTimeout(resolve, 500))]).then(() => { busy = false; });
  };
}

let flashing = 0;

/** Shows a text at the bottom of the page for a while. */
export function flash(text: string, seconds: number) {
  $('notice').textContent = text;
  clearTimeout(flashing);
  flashing = setTimeout(() => { $('notice').textContent = ''; }, seconds * 1000);
}

let listed = '';
/** Lists the players, the leader first. */
export function showPlayers(players: { name: string; color: string; score: number; connected: boolean; me: boolean }[]) {
  if (listed === JSON.stringify(players)) return;
  listed = JSON.stringify(players);
  $('players').replaceChildren(...players.sort((a, b) => b.score - a.score).map(({ name, color, score, connected, me }) => {
    const row = element('li', name);
    row.append(element('small', me ? 'you' : connected ? '' : 'away'), element('b', String(score)));
    row.className = me ? 'me' : connected ? '' : 'away';
    row.style.setProperty('--color', color);
    return row;
  }));
}

const element = (tag: string, textContent: string) => Object.assign(document.createElement(tag), { textContent });
