import { connect, LimpetError } from './client/limpet.js';
import { showOverlay } from './client/overlay.js';
import { $, once, showPlayers } from './hud.js';
import { types } from './limpet-kinds.js';
import { look } from './players.js';

const buttons = Array.from({ length: 9 }, () => $('board').appendChild(document.createElement('button')));

// All windows of a browser are one player, unless the address ends with ?new.
const isAnother = location.search === '?new';
const storage = isAnother ? sessionStorage : localStorage;
const client = connect({ types, guest: isAnother ? sessionStorage : true });
const overlay = showOverlay(client); // tells the player of interruptions, notices and a lost seat
const room = await overlay.watch(enter());

/** Returns to the player's game, if she has one. Otherwise matchmaking finds a free seat, or creates a room. */
async function enter() {
  const name = storage.getItem('mygame.room');
  try {
    if (name) return await client.join('mygame', name, { mode: 'join' });
  } catch (err) {
    if (!(err instanceof LimpetError && ['no_room', 'room_full'].includes(err.reason))) throw err;
  }
  return client.join('mygame');
}

$('leave').onclick = once(async () => {
  await room.leave(); // gives the seat up, which closing the page does not
  storage.removeItem('mygame.room');
  location.reload();
});

// Called with the shared state (State in game/game.go) now and after each change.
room.follow(({ players, cells, line, turn, winner }) => {
  if (players.length === 2) storage.setItem('mygame.room', room.name);
  else storage.removeItem('mygame.room');
  $('leave').hidden = players.length < 2;
  showPlayers(players.map((p, seat) => ({ ...look(seat), name: `Player ${'XO'[seat]}`, score: p.wins, connected: p.connected, me: p.id === room.member })));

  buttons.forEach((button, cell) => {
    const sign = 'XO'[players.findIndex((p) => p.id === cells[cell])] ?? 'empty';
    const open = turn === room.member && !cells[cell];
    button.className = line.includes(cell) ? `${sign} line` : sign;
    button.setAttribute('aria-label', `Square ${cell + 1}: ${sign}`);
    button.setAttribute('aria-disabled', String(!open)); // a disabled button would lose the keyboard's focus
    button.onclick = () => { if (open && room.state !== 'left') room.send({ type: 'Move', cell }); };
  });

  if (players.length < 2) $('turn').textContent = 'Waiting for a player…';
  else if (turn) $('turn').textContent = turn === room.member ? 'Your turn' : 'Their turn';
  else $('turn').textContent = winner ? `You ${winner === room.member ? 'win' : 'lose'}!` : 'A draw';
});
