// The view of one match.
import { $, action, client, element, nameOf, overlay, profile, show } from './page.js';

const HOUR = 3_600_000;

/** @param {boolean} myTurn @param {number} deadline */
export const turnText = (myTurn, deadline) => `${myTurn ? 'Your' : 'Their'} turn, ${Math.round((deadline - profile.now()) / HOUR)} h left`;

/** Returns to the player's seat in a match. @param {string} name */
export async function openMatch(name) {
  const room = await client.join('match', name), word = $('play').word;
  show('match', room);
  word.value = '';

  room.follow(({ users, scores, words, deadline, nudged, rack, rules }) => {
    const me = users.indexOf(client.user), myTurn = words.length % 2 === me;
    $('score').textContent = `You ${scores[me]} : ${scores[1 - me]} ${nameOf(users[1 - me])}`;
    $('turn').textContent = turnText(myTurn, deadline);
    $('words').replaceChildren(...words.map((laid, i) => element('li', { className: i % 2 === me ? 'mine' : '' }, laid || '–')));
    $('rack').replaceChildren(...[...rack ?? ''].map((letter) => {
      const tile = element('button', { onclick: () => { word.value += letter; } }, letter);
      tile.dataset.points = String(rules.letters.get(letter) ?? 1);
      return tile;
    }));
    $('lay').disabled = !myTurn;
    $('nudge').disabled = myTurn || nudged;
  });

  $('play').onsubmit = action(async () => {
    await room.request({ type: 'Play', Word: word.value.trim().toLowerCase() });
    word.value = '';
  });
  $('nudge').onclick = action(() => room.send({ type: 'Nudge' }));
  $('resign').onclick = action(async () => {
    if (!confirm('Resign this match?')) return;
    await room.leave(); // gives the seat up
    overlay.say('You have resigned.');
  });
}
