import { keepCompany } from './bots.js';
import { connect } from './client/limpet.js';
import { explain, showOverlay } from './client/overlay.js';
import { oneAtATime } from './common/buttons.js';
import { Controls } from './controls.js';
import { Dev, nameOf } from './dev.js';
import { Hud } from './hud.js';
import { Lobby } from './lobby.js';
import { Panel } from './panel.js';
import { heldRoom, sitDown } from './seat.js';
import { isResting, RADIUS, ROCKS, step, STEP_MS } from './step.js';
import { View } from './view.js';

const $ = (id) => document.getElementById(id);
const KIND = 'arena';
const AHEAD = 90; // steps that may be unanswered before the own limpet waits
const TRIES = 4; // joins that are refused for now

const query = new URLSearchParams(location.search);
const given = query.getAll('gateway'); // ?gateway=ws://... may repeat
const newClient = (options) => connect(given.length > 0 ? given : undefined, options);
const client = newClient();
const overlay = showOverlay(client);
const view = new View($('pool'));
const hud = new Hud();
const panel = new Panel(client);
const ownPlace = () => (scene?.me ? view.screen(scene.me.x, scene.me.y) : null);
const controls = new Controls($('pool'), { ownPlace });
const enter = oneAtATime(enterPool);
const lobby = new Lobby({ watch: (options, show, failed) => client.watch(KIND, options, show, failed), enter });
const dev = new Dev({ client, room: () => room, said: (text) => panel.log('break', text) });
let room = null;
let scene = null; // what is drawn: {tide, shells, players, me}

async function enterPool(pool, mode, filter) {
  lobby.busy(true);
  try {
    play(await joined(pool, mode, filter));
  } catch (err) {
    lobby.show(err.reason === 'room_full' ? `${pool || 'Every pool'} is full.` : err.reason ? explain(err) : err.message);
  } finally { lobby.busy(false); }
}

// A cluster that is just starting, or busy, says "later": try a few times.
async function joined(pool, mode, filter) {
  for (let tries = 1; ; tries++) {
    try {
      return await client.join(KIND, pool, { mode, filter, data: lobby.profile });
    } catch (err) {
      if (!err.retryable || err.reason === 'room_full' || tries === TRIES) throw err;
      await new Promise((resolve) => { setTimeout(resolve, Math.max(err.retryMs, 300) * (0.5 + Math.random())); });
    }
  }
}

function play(joinedRoom) {
  room = overlay.watch(joinedRoom);
  sitDown(room, lobby.profile, room.shared.players.get(room.member));
  $('room-name').textContent = room.name;
  document.title = `${room.name} · Limpet`;
  lobby.hide();
  listen(room);
  panel.log('joined', `joined the pool on ${nameOf(room.host)}`, 'good');
  panel.watch(room, tell);
  if (query.get('bots') !== 'off') keepCompany(room, newClient, (err) => panel.log('bot', `a bot could not join: ${err.message}`));
}

function listen(r) {
  const { players, shells } = r.shared;
  r.predict(() => players.get(r.member), (me, input) => { if (input.type === 'Step') step(me, input); });
  r.each(shells, (shell) => () => gathered(shell));
  let playing = false;
  r.each(players, (p) => { if (playing) hud.toast(`${p.name} joined`); });
  playing = true;
  r.on('message', (m) => rammed(m.json));
  r.on('left', () => left(r));
}

/** What there is to draw now: the own limpet ahead of the room, the others a little behind it. */
function look() {
  const { tide, shells, players } = room.shared;
  const all = [...players].map(([id, p]) => ({ ...room.smooth(p), id, mine: id === room.member }));
  return { tide, shells, players: all, me: all.find((p) => p.mine) };
}

function gathered(s) {
  const me = scene?.me;
  view.splash({ kind: 'bubble', x: s.x, y: s.y, r: s.pearl ? 20 : 9 });
  if (s.pearl || me && Math.hypot(me.x - s.x, me.y - s.y) < 2 * RADIUS) {
    view.splash({ kind: 'text', x: s.x, y: s.y, text: s.pearl ? '+5' : '+1', life: 900, color: s.pearl ? '#dff0ff' : undefined });
  }
}

// The room's only message (games/arena/rules.go).
function rammed({ by, on, lost }) {
  const hit = scene?.players.find((p) => p.id === on);
  if (!hit) return;
  view.splash({ kind: 'ring', x: hit.x, y: hit.y });
  if (hit.mine && lost > 0) hud.toast(`${room.shared.players.get(by)?.name ?? 'Someone'} knocked ${lost} off you`, 'bad');
  if (by === room.member) hud.toast(lost > 0 ? `${lost} knocked loose` : `${hit.name} holds on`);
}

// A toast tells what has happened. How things are now is in the overlay, and disappears when it is over.
function tell(kind, text, tone) {
  if (['dropped', 'resumed', 'waiting', 'moved', 'store'].includes(kind)) hud.toast(text, tone);
}

function left(r) {
  if (r !== room) return;
  room = scene = null;
  document.title = 'Limpet · the tide pool';
  lobby.show();
}

$('out').addEventListener('click', () => { room?.leave(); });
$('dash').addEventListener('pointerdown', (e) => { e.preventDefault(); controls.dash(); });
$('dash').addEventListener('click', (e) => { if (e.detail === 0) controls.dash(); }); // by key
$('invite').addEventListener('click', async () => {
  const link = new URL(`#${room.name}`, location.href).href;
  try { await navigator.clipboard.writeText(link); hud.toast('Link copied', 'good'); } catch { prompt('Send this link', link); }
});
addEventListener('hashchange', () => { if (!room) lobby.show(); });

// Steps go at a fixed pace whatever the frame rate; frames show what is between.
let last = performance.now(), owed = 0, slow = 0;

function frame(now) {
  const dt = Math.min(250, now - last);
  last = now;
  if (room) scene = look();
  if (scene?.me) steps(dt);
  view.draw(now, dt, scene);
  drawStick();
  slow += dt;
  if (slow > 120 && room) { slow = 0; hud.update(scene); view.covered = hud.covered; panel.update(); }
  requestAnimationFrame(frame);
}

function steps(dt) {
  for (owed += dt; owed >= STEP_MS; owed -= STEP_MS) {
    const wish = controls.wish();
    if (!isResting(scene.me, wish) && room.nextInput - room.applied <= AHEAD) room.send({ type: 'Step', ...wish });
  }
}

function drawStick() {
  const s = controls.stick;
  if (!s) return;
  const { g, ratio } = view;
  g.setTransform(ratio, 0, 0, ratio, 0, 0);
  g.strokeStyle = 'rgba(255,255,255,.5)';
  g.lineWidth = 2;
  g.beginPath();
  g.arc(s.startX, s.startY, 50, 0, Math.PI * 2);
  g.stroke();
  g.fillStyle = 'rgba(255,255,255,.45)';
  g.beginPath();
  g.arc(s.x, s.y, 22, 0, Math.PI * 2);
  g.fill();
}

/** What tests and the curious can see. */
window.limpetDemo = {
  get state() { return room?.state ?? 'lobby'; },
  get room() { return room?.id ?? ''; },
  get shared() { return room?.shared; },
  get me() { return scene?.me; },
  get players() { return scene?.players ?? []; },
  get shells() { return [...scene?.shells.values() ?? []]; },
  get rocks() { return ROCKS; },
  screen: ({ x, y }) => view.screen(x, y),
  get host() { return room?.host ?? ''; },
  get epoch() { return room?.epoch ?? 0; },
  get inputs() { return room && { sent: room.nextInput - 1, applied: room.applied, durable: room.durable, kept: room.kept }; },
  get stats() { return client.stats; },
  get events() { return panel.events; },
  get dev() { return dev.on ? dev.nodes : null; },
};

lobby.show();
if (heldRoom(KIND)) enter(heldRoom(KIND), 'joinOrCreate'); // after a reload
requestAnimationFrame(frame);
