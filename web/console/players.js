// The page about one player: where they are, what happened to them, and orders about them; and who is banned.
import { get, post } from './api.js';
import { act, ask } from './asking.js';
import { userButtons } from './data.js';
import { $, h, renew, say, sayOrHide, table } from './dom.js';
import { coverage, nodeLink, period, roomLink, showEvents, userLink } from './events.js';
import { showLag } from './lag.js';
import { applyRules, order } from './orders.js';
import { fill, go, opened } from './pages.js';
import { clock, ms, quoted, some, time, visible } from './text.js';

/**
 * @typedef {{room: string, host: string, member: number, connected: boolean, away?: number, gateway?: string, conn?: string, address?: string}} Place
 * @typedef {{conn: string, gateway: string, address: string, since: string, rooms: object[], rtt_ms?: number}} Connection
 * @typedef {{user: string, reason: string, by?: string, since: string, until: string}} Ban
 */

const HOUR = 3600;
/** @type {[string, string][]} */
const TIMES = [[`${HOUR}`, 'an hour'], [`${24 * HOUR}`, 'a day'], [`${7 * 24 * HOUR}`, 'a week'], [`${30 * 24 * HOUR}`, '30 days']];

$('player-form').addEventListener('submit', (/** @type {SubmitEvent} */ e) => {
  e.preventDefault();
  go('players', /** @type {Record<string, string>} */ (Object.fromEntries(new FormData($('player-form')))));
});

let shown = '';

/** @param {unknown} _ @param {Record<string, string>} question */
export async function refresh(_, question) {
  const { user = '' } = question;
  if (shown !== JSON.stringify(question)) {
    shown = JSON.stringify(question);
    fill($('player-form'), question);
    $('player-card').hidden = true;
    say($('player-name'), visible(user));
    $('player-orders').replaceChildren(order('Kick from all rooms', 'player/kick', '', () => kick(user), 'bad'), order('Ban', 'ban', '', () => ban(user), 'bad'),
      ...userButtons(user, () => go('saved', {})));
  }
  await Promise.all([user ? find(question) : null, showBans()]);
  applyRules();
}

/** @param {Record<string, string>} question */
async function find(question) {
  const { user } = question, a = await get('/v1/player', { user, ...period(question) });
  if (shown !== JSON.stringify(question)) return;
  $('player-card').hidden = false;
  sayOrHide($('player-note'), a.answered < a.asked ? `Only ${a.answered} of ${some(a.asked, 'node')} responded: results may be incomplete.` : '');
  const idle = a.connections.filter((/** @type {Connection} */ c) => !c.rooms.length);
  const trip = (/** @type {string | undefined} */ conn) => ms(a.connections.find((/** @type {Connection} */ c) => c.conn === conn)?.rtt_ms);
  const rows = [...a.places.map((/** @type {Place} */ p) => [roomLink(p.room), p.connected ? 'open' : `lost ${time(p.away)} ago`, trip(p.conn), ...through(p), nodeLink(p.host.split('#')[0])]),
    ...idle.map((/** @type {Connection} */ c) => ['no room', `open since ${clock(c.since)}`, trip(c.conn), ...through(c), '–'])];
  renew($('player-places'), rows.length ? table(['room', 'connection', 'round trip', 'gateway', 'address', 'connection ID', 'host'], rows) : nowhere(a.similar ?? []));
  showLag(a, question.until ? undefined : a.connections[0]?.rtt_ms);
  say($('player-period'), coverage(question, a));
  showEvents($('player-events'), a.events.filter((/** @type {import('./events.js').Event} */ e) => e.what !== 'round_trip' && e.what !== 'lag').reverse(), user);
}

/** @param {Partial<Connection>} c */
const through = ({ gateway, address, conn }) => [gateway ? nodeLink(gateway) : '–', address || '–', conn ? h('code', {}, conn) : '–'];

/** @param {string[]} similar users who are there */
const nowhere = (similar) => h('p', {}, 'Not online.', ...(similar.length ? [' Similar names: ', ...similar.flatMap((user, i) => [i ? ', ' : '', userLink(user)])] : []));

async function showBans() {
  /** @type {Ban[]} */
  const bans = (await get('/v1/bans')).bans;
  renew($('bans'), bans.length ? table(['user', 'until', '', 'reason', 'by'], bans.map((b) => [
    userLink(b.user), clock(b.until), order('Unban', 'unban', '', () => unban(b.user)), h('div', { class: 'wrap' }, visible(b.reason)), visible(b.by ?? '–')]))
    : h('p', { class: 'soft' }, 'No bans.'));
}

/** @param {string} user */
async function kick(user) {
  const answer = await ask({ title: `Kick ${quoted(user)} from all rooms?`, text: 'The player loses their seat in every room, but can rejoin.', ok: 'Kick', bad: true,
    fields: [{ label: 'reason, shown to the player', value: 'removed by the operators', most: 256 }] });
  if (answer && await act('', async () => {
    const done = await post('/v1/player/kick', { user, reason: answer[0] });
    return `${quoted(user)} was removed from ${some(done.rooms.length, 'room')}; ${some(done.connections, 'connection')} closed`;
  })) refresh(null, opened().question);
}

/** @param {string} user */
async function ban(user) {
  const answer = await ask({ title: `Ban ${quoted(user)}?`, text: 'The player is kicked from all rooms and cannot connect until the ban expires.', ok: 'Ban', bad: true,
    fields: [{ label: 'duration', choices: TIMES, value: `${24 * HOUR}` }, { label: 'reason, shown to the player', value: 'banned by the operators', most: 200 }] });
  if (answer && await act(`${quoted(user)} is banned`, () => post('/v1/ban', { user, for: Number(answer[0]), reason: answer[1] }))) refresh(null, opened().question);
}

/** @param {string} user */
async function unban(user) {
  if (await ask({ title: `Unban ${quoted(user)}?`, ok: 'Unban' }) && await act(`${quoted(user)} is no longer banned`, () => post('/v1/unban', { user }))) showBans();
}
