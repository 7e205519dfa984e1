// Crazy eights (games/cards): a page that draws what the room shares, and sends moves.
import { $, add, enter, mover, note } from './enter.js';

enter('cards', { nameIn: (room) => room.shared.seats.find((seat) => seat.player === room.member)?.name }, (room) => {
  const move = mover(room);
  // A line for each player, for as long as it has its seat.
  room.each(room.shared.seats, (seat) => {
    const line = add($('seats'), 'li');
    room.follow(({ turn }) => {
      line.textContent = `${seat.name}: ${seat.cards} ${seat.cards === 1 ? 'card' : 'cards'}, ${seat.wins} won`;
      line.className = `${seat.player === turn ? 'turn' : ''} ${seat.away ? 'away' : ''}`;
    });
    return () => line.remove();
  });

  room.follow(({ pile, suit, turn, hand }) => {
    show($('pile'), pile.at(-1) ?? '');
    $('pile').dataset.suit = suit; // an eight's player may have named another
    $('draw').disabled = turn !== room.member;
    $('hand').replaceChildren();
    for (const card of hand ?? []) {
      const button = show(add($('hand'), 'button'), card);
      button.disabled = turn !== room.member;
      button.onclick = () => move({ type: 'Play', card, suit: $('suit').value });
    }
    note('');
  });
  $('draw').onclick = () => move({ type: 'Draw' });
  setInterval(() => { $('turn').textContent = says(room); }, 200);
});

/** @param {any} element @param {string} card */
function show(element, card) {
  element.textContent = card;
  element.className = /[♦♥]/.test(card) ? 'card red' : 'card';
  return element;
}

/** Whose turn it is, or what comes next, and for how long. @param {import('./client/limpet.js').Room<'cards'>} room */
function says(room) {
  const { seats, turn, winner, ends } = room.shared;
  const left = `${Math.max(0, Math.ceil((ends - room.now()) / 1000))} s`;
  const name = (/** @type {number} */ id) => seats.find((seat) => seat.player === id)?.name;
  if (turn === room.member) return `Your turn: ${left}`;
  if (turn !== 0) return `${name(turn)} is thinking: ${left}`;
  if (seats.length === 1) return 'Waiting for another player';
  return `${winner === 0 ? '' : `${name(winner) ?? 'A player who left'} wins. `}Cards are dealt in ${left}`;
}
