// Four in a row (games/board): a page that draws the table, and sends what players ask for.
import { $, add, enter, mover, note } from './enter.js';

enter('board', { nameIn: (room) => room.shared.names.get(room.member), filter: { labels: { seat: 'free' } } }, (room) => {
  const move = mover(room);
  /** @type {HTMLButtonElement[]} */
  const squares = [];
  room.follow(({ cells, names, seats, away, phase, turn, rematch }) => {
    const mine = seats.indexOf(room.member), plays = phase === 'playing' && turn === mine;
    cells.forEach((row, y) => row.forEach((disc, x) => {
      const square = squares[y * row.length + x] ??= add($('cells'), 'button');
      square.className = ['', 'first', 'second'][disc];
      square.disabled = !plays;
      square.ariaLabel = `column ${x + 1}`;
      square.onclick = () => move({ type: 'Drop', column: x });
    }));
    $('seats').replaceChildren();
    seats.forEach((id, seat) => {
      const name = add($('seats'), 'li', (names.get(id) ?? 'free seat') + (rematch[seat] ? ' wants a rematch' : ''));
      name.className = `${['first', 'second'][seat]} ${phase === 'playing' && seat === turn ? 'turn' : ''} ${away.has(id) ? 'away' : ''}`;
    });
    $('sit').hidden = mine >= 0 || !seats.includes(0);
    $('resign').hidden = mine < 0 || phase !== 'playing';
    $('rematch').hidden = mine < 0 || phase !== 'over' || seats.includes(0) || rematch[mine];
    note('');
  });
  for (const type of /** @type {const} */ (['Sit', 'Resign', 'Rematch'])) $(type.toLowerCase()).onclick = () => move({ type });
  setInterval(() => { $('turn').textContent = says(room); }, 200);
});

/** @param {import('./client/limpet.js').Room<'board'>} room */
function says(room) {
  const { names, seats, phase, turn, ends, winner, why } = room.shared;
  if (phase === 'waiting') return 'Waiting for another player';
  if (phase === 'over') return winner < 0 ? 'Draw' : `${names.get(seats[winner]) ?? 'A player who left'} wins (${why})`;
  const left = Math.max(0, Math.ceil((ends - room.now()) / 1000));
  const watching = seats.includes(room.member) ? '' : 'You are watching. ';
  return `${watching}${seats[turn] === room.member ? 'Your turn' : `${names.get(seats[turn])} is thinking`}: ${left} s`;
}
