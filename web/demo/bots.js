// Company for a visitor who is alone in her pool. The bots run in her page, but each is an ordinary player with its own connection.
import { ROCKS, STEP_MS } from './step.js';

/** @typedef {import('./client/limpet.js').Client} Client */
/** @typedef {import('./client/limpet.js').Room<any>} Room */
/** @typedef {{x: number, y: number}} Point */

const HUES = new Map([['Dara (bot)', 15], ['Gus (bot)', 205], ['Hana (bot)', 140], ['Ivo (bot)', 270]]); // by name
const PACE = 0.6; // of a player's speed, so that the visitor can win
const MAX_UNANSWERED = 10; // steps; a bot cannot see where more would lead
const SHELTERS = ROCKS.map(([x, y]) => ({ x, y }));

/**
 * Keeps bots in the visitor's room for as long as no other person is there.
 * @param {Room} room @param {(options: {guest: boolean}) => Client} connect @param {(err: Error) => void} failed called for a bot that cannot join
 */
export function keepCompany(room, connect, failed) {
  /** @type {(() => void)[]} */
  let dismissals = [];
  const dismiss = () => { for (const leave of dismissals.splice(0)) leave(); };
  const isAlone = () => [...room.shared.players].every(([id, p]) => id === room.member || p.away || HUES.has(p.name));
  const stop = room.listen(isAlone, (alone) => {
    dismiss();
    if (alone) dismissals = [...HUES].map(([name, hue]) => startBot(connect({ guest: false }), room, { name, hue }, failed));
  });
  addEventListener('pagehide', dismiss);
  room.on('left', () => {
    stop();
    dismiss();
    removeEventListener('pagehide', dismiss);
  });
}

/**
 * Starts a bot, and returns a function that makes it leave.
 * @param {Client} client @param {Room} pool @param {{name: string, hue: number}} data @param {(err: Error) => void} failed
 */
function startBot(client, pool, data, failed) {
  let timer = 0;
  const joining = client.join(pool.kind, pool.name, { mode: 'join', data, persist: false }).then((room) => {
    timer = setInterval(() => act(room), STEP_MS);
    room.on('left', () => {
      clearInterval(timer);
      client.close();
    });
    return room;
  }, (err) => {
    client.close();
    failed(err);
  });
  return () => {
    joining.then((room) => {
      clearInterval(timer); // a member cannot send while it leaves
      return room?.leave();
    });
  };
}

/** Takes a step toward the nearest shell or, when the tide comes in, the nearest rock. @param {Room} room */
function act(room) {
  const { players, shells, tide } = room.shared, me = players.get(room.member);
  if (!me || room.state !== 'joined' || room.nextInput - room.applied > MAX_UNANSWERED) return;
  const distance = (/** @type {Point} */ to) => Math.hypot(to.x - me.x, to.y - me.y);
  const goals = tide.phase === 'rising' || tide.phase === 'high' ? [...SHELTERS] : [...shells.values()];
  const [goal = me] = goals.sort((a, b) => distance(a) - distance(b));
  const scale = PACE / Math.max(distance(goal), 30); // it slows down near the goal
  room.send({ type: 'Step', x: (goal.x - me.x) * scale, y: (goal.y - me.y) * scale });
}
