import { StrictMode, useEffect, type CSSProperties } from 'react';
import { createRoot } from 'react-dom/client';
import { connect, type Room } from './client/limpet.js';
import { showOverlay } from './client/overlay.js';
import { LimpetProvider, useRoom, useShared } from './client/react.js';
import { types } from './limpet-kinds.js';
import { look } from './players.js';

const client = connect({ types });
const overlay = showOverlay(client); // tells the player of interruptions, notices and a lost seat

function Game() {
  // Without a room name, matchmaking finds a free seat or creates a room. Unmounting the component leaves the room.
  const { room, error } = useRoom('mygame');
  useEffect(() => {
    if (error) overlay.end(error);
    else if (room) overlay.watch(room);
  }, [room, error]);
  return (
    <>
      <header>
        <h1>mygame</h1>
        <p>Get three in a row to win.</p>
        <p id="turn" role="status">{room && <Turn room={room} />}</p>
      </header>
      <main>
        <div id="board">{room && Array.from({ length: 9 }, (_, cell) => <Cell key={cell} room={room} cell={cell} />)}</div>
      </main>
      <ol id="players" aria-label="Players">{room && <Players room={room} />}</ol>
      <footer>Tap a square, or use Tab and Enter. Open a second window to add a player.</footer>
    </>
  );
}

type Props = { room: Room<'mygame'> };

// A component re-renders when the part of the shared state that it selects changes (State in game/game.go).
function Turn({ room }: Props) {
  const { count, turn, winner } = useShared(room, ({ players, turn, winner }) => ({ count: players.length, turn, winner }));
  if (count < 2) return 'Waiting for a player…';
  if (turn) return turn === room.member ? 'Your turn' : 'Their turn';
  return winner ? `You ${winner === room.member ? 'win' : 'lose'}!` : 'A draw';
}

function Cell({ room, cell }: Props & { cell: number }) {
  const { sign, open, won } = useShared(room, ({ players, cells, line, turn }) => ({
    sign: 'XO'[players.findIndex((p) => p.id === cells[cell])] ?? 'empty',
    open: turn === room.member && !cells[cell],
    won: line.includes(cell),
  }));
  const move = () => { if (open && room.state !== 'left') room.send({ type: 'Move', cell }); };
  // A disabled button would lose the keyboard's focus.
  return <button className={won ? `${sign} line` : sign} aria-label={`Square ${cell + 1}: ${sign}`} aria-disabled={!open} onClick={move} />;
}

function Players({ room }: Props) {
  return useShared(room, ({ players }) => players).map(({ id, wins, connected }, seat) => {
    const me = id === room.member;
    return (
      <li key={id} className={me ? 'me' : connected ? '' : 'away'} style={{ '--color': look(seat).color } as CSSProperties}>
        Player {'XO'[seat]}<small>{me ? 'you' : connected ? '' : 'away'}</small><b>{wins}</b>
      </li>
    );
  });
}

createRoot(document.getElementById('page')!).render(
  <StrictMode><LimpetProvider connect={() => client}><Game /></LimpetProvider></StrictMode>,
);
