import { connect } from './client/limpet.js';
import { showOverlay } from './client/overlay.js';
import { $, showPlayers } from './hud.js';
import { types } from './limpet-kinds.js';
import { look } from './players.js';

const buttons = Array.from({ length: 9 }, () => $('board').appendChild(document.createElement('button')));

const client = connect({ types });
const overlay = showOverlay(client); // tells the player of interruptions, notices and a lost seat
const room = await overlay.watch(client.join('mygame')); // matchmaking finds a free seat, or creates a room

// Called with the shared state (State in game/game.go) now and after each change.
room.follow(({ players, cells, line, turn, winner }) => {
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
