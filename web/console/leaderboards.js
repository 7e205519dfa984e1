// The top of each leaderboard.
import { get } from './api.js';
import { $, h, renew, table } from './dom.js';
import { userLink } from './events.js';
import { visible } from './text.js';

/** @typedef {{room: string, error?: string, top?: {entries: {rank: number, user: string, name: string, score: number}[] | null}}} Board */

const EVERY = 10_000; // milliseconds
let due = 0;

/** @param {Board} board */
function entriesOf({ top, error }) {
  if (error) return h('p', { class: 'note' }, visible(error));
  if (!top?.entries?.length) return h('p', { class: 'soft' }, 'No scores in this season.');
  return table(['rank', 'player', 'score'], top.entries.map((e) => [String(e.rank), userLink(e.user, e.name), e.score.toLocaleString('en')]));
}

export async function showLeaderboards() {
  if (Date.now() < due) return;
  /** @type {{boards: Board[]}} */
  const { boards } = await get('/v1/leaderboards');
  due = Date.now() + EVERY;
  renew($('leaderboards'), ...boards.map((b) => h('section', { class: 'card' }, h('h2', {}, `Leaderboard: ${b.room.split('/')[0]}`), entriesOf(b))));
}
