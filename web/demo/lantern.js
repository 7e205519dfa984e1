// A beach at night (games/lantern). The room shows this page what its player's lantern lights, and no more.
/// <reference path="limpet-kinds.d.ts" />
import { connect } from './client/limpet.js';
import { showOverlay } from './client/overlay.js';
import { Controls } from './controls.js';
import { linkedRoom, savedName, sitDown } from './seat.js';

const SIZE = 4000, LIGHT = 320; // of the beach, and how far a lantern shines
const FIRE = SIZE / 2; // players meet there, because they see only what their own light reaches

/**
 * @typedef {import('./limpet-kinds.js').Beach} Beach
 * @typedef {import('./limpet-kinds.js').LanternPlayer} Player
 * @typedef {import('./limpet-kinds.js').Crab} Crab
 */

/** @param {string} id */
const canvas = (id) => /** @type {HTMLCanvasElement} */ (document.getElementById(id));
/** @param {HTMLCanvasElement} c */
const brush = (c) => /** @type {CanvasRenderingContext2D} */ (c.getContext('2d'));
/** @param {string} text */
const tell = (text) => { /** @type {HTMLElement} */ (document.getElementById('told')).textContent = text; };

const beach = canvas('beach'), map = canvas('map'), g = brush(beach);
const controls = new Controls(beach, { ownPlace: () => ({ x: innerWidth / 2, y: innerHeight / 2 }) });
const name = savedName() || 'limpet';
const client = connect();
showOverlay(client).watch(client.join('lantern', linkedRoom() || 'beach', { data: name })).then(play);

/** @param {import('./client/limpet.js').Room<'lantern'>} room */
function play(room) {
  const { players, crabs } = room.shared;
  sitDown(room, { name }, players.get(room.member));
  Object.assign(window, { room }); // for the curious, and tests

  let way = '';
  setInterval(() => { // says where to walk when that changes
    const { x, y } = controls.wish(), is = `${x} ${y}`;
    if (is !== way && room.state !== 'left') room.send({ type: 'Way', x, y }, { latest: 'way' });
    way = is;
  }, 50);

  (function frame() {
    const self = players.get(room.member);
    if (self) draw(room.smooth(self));
    if (room.state !== 'left') requestAnimationFrame(frame);
  })();

  /** @param {Player} me */
  function draw(me) {
    sand(me);
    fire();
    for (const c of crabs.values()) crab(room.smooth(c));
    for (const p of players.values()) walker(room.smooth(p));
    night(me);
    drawMap(me, room.shared);
    tell(`${me.found} found · ${crabs.size} in your light`);
  }
}

/** Draws the sand around a place, in the middle of the screen. @param {Player} me */
function sand({ x, y }) {
  beach.width = innerWidth;
  beach.height = innerHeight;
  g.translate(innerWidth / 2 - x, innerHeight / 2 - y);
  g.fillStyle = '#d9b878';
  g.fillRect(0, 0, SIZE, SIZE);
  g.strokeStyle = '#00000018';
  g.lineWidth = 4;
  for (let row = Math.ceil((y - LIGHT) / 40) * 40; row < y + LIGHT; row += 40) {
    g.beginPath();
    for (let at = x - LIGHT; at < x + LIGHT; at += 20) g.lineTo(at, row + Math.sin(at / 50 + row) * 6);
    g.stroke();
  }
}

function fire() {
  for (const [radius, color] of /** @type {const} */ ([[44, '#ff7a2f44'], [24, '#ff7a2f'], [12, '#ffe9a8']])) {
    g.fillStyle = color;
    disc(FIRE, FIRE, radius);
  }
}

/** Leaves in the dark what the lantern does not light. @param {Player} me */
function night({ x, y }) {
  const dark = g.createRadialGradient(x, y, 20, x, y, LIGHT);
  dark.addColorStop(0, '#060b1200');
  dark.addColorStop(0.6, '#060b1288');
  dark.addColorStop(1, '#060b12');
  g.fillStyle = dark;
  g.fillRect(x - innerWidth, y - innerHeight, 2 * innerWidth, 2 * innerHeight);
}

/** @param {Crab} c */
function crab({ x, y, heading }) {
  g.save();
  g.translate(x, y);
  g.rotate(heading + Math.PI / 2); // crabs walk sideways
  g.strokeStyle = g.fillStyle = '#c4532d';
  g.lineWidth = 2.5;
  for (const side of [-1, 1]) {
    for (const leg of [-0.6, 0, 0.6]) {
      g.beginPath();
      g.moveTo(0, 0);
      g.lineTo(side * 15, leg * 16 + Math.sin(x + y + leg * 9) * 2);
      g.stroke();
    }
    disc(side * 9, -10, 4);
  }
  g.scale(1.3, 1);
  disc(0, 0, 8);
  g.restore();
}

/** @param {Player} p */
function walker({ x, y, name }) {
  g.fillStyle = '#ffe9a8';
  disc(x, y, 12);
  g.font = '600 14px system-ui, sans-serif';
  g.textAlign = 'center';
  g.fillText(name, x, y + 28);
}

/** @param {number} x @param {number} y @param {number} r */
function disc(x, y, r) {
  g.beginPath();
  g.arc(x, y, r, 0, 2 * Math.PI);
  g.fill();
}

/** Shows the whole beach, and how little of it is in sight. @param {Player} me @param {Beach} seen */
function drawMap(me, { players, crabs }) {
  const m = brush(map), scale = map.width / SIZE;
  m.clearRect(0, 0, map.width, map.height);
  m.fillStyle = '#ffe9a833';
  m.beginPath();
  m.arc(me.x * scale, me.y * scale, LIGHT * scale, 0, 2 * Math.PI);
  m.fill();
  m.fillStyle = '#ff7a2f';
  m.beginPath();
  m.arc(FIRE * scale, FIRE * scale, 6, 0, 2 * Math.PI);
  m.fill();
  m.fillStyle = '#c4532d';
  for (const c of crabs.values()) m.fillRect(c.x * scale - 1, c.y * scale - 1, 2, 2);
  m.fillStyle = '#ffe9a8';
  for (const p of players.values()) m.fillRect(p.x * scale - 2, p.y * scale - 2, 4, 4);
}
