import { connect } from './client/limpet.js';
import { showOverlay } from './client/overlay.js';
import { $, showPlayers } from './hud.js';
import { constants, types } from './limpet-kinds.js';
import { look } from './players.js';

const { size, radius } = constants['mygame']; // from game/game.go

const client = connect({ types });
const overlay = showOverlay(client); // tells the player of interruptions, notices and a lost seat
const room = await overlay.watch(client.join('mygame', 'one'));

// Called with the shared state (State in game/game.go) now and after each change.
room.follow(({ players, winner }) => {
  showPlayers([...players].map(([id, p]) => ({ ...look(p.seat), score: p.coins, connected: p.connected, me: id === room.member })));
  const best = players.get(winner);
  $('winner').textContent = !best ? '' : winner === room.member ? 'You win!' : `${look(best.seat).name} wins!`;
});

function goTo(x: number, y: number) {
  if (room.state !== 'left') room.send({ type: 'Walk', x, y }, { latest: 'to' }); // supersedes earlier destinations
}

// Pointer events cover touch, pen and mouse.
const canvas = $('field') as HTMLCanvasElement;
canvas.onpointerdown = canvas.onpointermove = (e) => {
  if (e.buttons) goTo(e.offsetX * size / canvas.clientWidth, e.offsetY * size / canvas.clientHeight);
};

const held = new Set<string>();
onkeydown = (e) => { if (e.key.startsWith('Arrow') && !e.altKey && !e.metaKey) { held.add(e.key); e.preventDefault(); } };
onkeyup = (e) => held.delete(e.key);
onblur = () => held.clear();
setInterval(() => {
  const me = room.shared.players.get(room.member), step = (key: string) => (held.has(key) ? 60 : 0);
  if (me && held.size) goTo(me.x + step('ArrowRight') - step('ArrowLeft'), me.y + step('ArrowDown') - step('ArrowUp'));
}, 50);

const pen = canvas.getContext('2d')!;
function circle(x: number, y: number, r: number, color: string) {
  pen.fillStyle = color;
  pen.beginPath();
  pen.arc(x, y, r, 0, 2 * Math.PI);
  pen.fill();
}

requestAnimationFrame(function draw(now) {
  requestAnimationFrame(draw);
  const pixels = Math.round(canvas.clientWidth * devicePixelRatio); // sharp on any screen
  if (canvas.width !== pixels || canvas.height !== pixels) canvas.width = canvas.height = pixels;
  pen.setTransform(pixels / size, 0, 0, pixels / size, 0, 0);
  pen.clearRect(0, 0, size, size);
  pen.font = '600 18px system-ui, sans-serif';
  pen.textAlign = 'center';

  const { players, coin, winner } = room.shared;
  pen.globalAlpha = winner ? 0 : 1;
  circle(coin.x, coin.y, 26 + 4 * Math.sin(now / 200), '#ffd25726');
  circle(coin.x, coin.y, 15, '#ffd257');
  circle(coin.x, coin.y, 9, '#e9a922');

  for (const [id, player] of players) {
    const { x, y } = room.smooth(player); // interpolates between the room's 20 updates per second
    const { name, color } = look(player.seat), gaze = Math.atan2(coin.y - y, coin.x - x);
    pen.globalAlpha = player.connected ? 1 : 0.35;
    if (id === room.member) circle(x, y, radius + 4, 'white');
    circle(x, y, radius, color);
    pen.fillText(id === room.member ? 'You' : name, x, y < 60 ? y + 44 : y - 32);
    for (const eye of [x - 7, x + 7]) {
      circle(eye, y - 3, 6, 'white');
      circle(eye + 2.5 * Math.cos(gaze), y - 3 + 2.5 * Math.sin(gaze), 3, '#0a1622');
    }
  }
});
