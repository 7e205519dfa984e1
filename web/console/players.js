// The page of players: the search, one player with the orders about them, and who is banned.
import { get, post, Refused } from './api.js';
import { act, ask } from './asking.js';
import { nobody, userButtons } from './data.js';
import { $, h, renew, say, sayOrHide, table } from './dom.js';
import { coverage, nodeLink, period, roomLink, showEvents, userLink } from './events.js';
import { isModerator } from './identity.js';
import { showLag } from './lag.js';
import { showLeaderboards } from './leaderboards.js';
import { showLogins } from './logins.js';
import { described } from './names.js';
import { applyRules, order } from './orders.js';
import { fill, go, opened } from './pages.js';
import { clearProfile, showProfile } from './profile.js';
import { search } from './search.js';
import { clock, ms, some, time, visible } from './text.js';

/**
 * @typedef {{room: string, host: string, member: number, connected: boolean, away?: number, gateway?: string, conn?: string, address?: string}} Place
 * @typedef {{conn: string, gateway: string, address: string, since: string, rooms: object[], rtt_ms?: number}} Connection
 * @typedef {{user: string, reason: string, by?: string, since: string, until: string}} Ban
 */

const HOUR = 3600;
/** @type {[string, string][]} */
const TIMES = [[`${HOUR}`, 'an hour'], [`${24 * HOUR}`, 'a day'], [`${7 * 24 * HOUR}`, 'a week'], [`${30 * 24 * HOUR}`, '30 days']];

$('period-form').addEventListener('submit', (/** @type {SubmitEvent} */ e) => {
  e.preventDefault();
  go('players', { ...opened().question, .../** @type {Record<string, string>} */ (Object.fromEntries(new FormData($('period-form')))) });
});

let shown = '';
/** Whether nobody has the ID that is shown; undefined until the node has said so. @type {boolean | undefined} */
let unknown;
addEventListener('hashchange', () => { shown = ''; });

/** @param {unknown} _ @param {Record<string, string>} question */
export async function refresh(_, question) {
  const { user = '', room = '', q = '' } = question, asked = JSON.stringify(question);
  if (shown !== asked) {
    [shown, unknown] = [asked, undefined];
    fill($('period-form'), question);
    $('player').value = q;
    $('player-card').hidden = $('player-connection').hidden = $('results-card').hidden = true;
    sayOrHide($('player-unknown'), room && 'This player’s ID is not stored. Until the player is online, you need the whole ID to ban, export or delete.');
    clearProfile();
    $('player-logins').hidden = true;
  }
  $('leaderboards').hidden = Boolean(user || room || q) || isModerator();
  $('bans-card').hidden = Boolean(room || q);
  await showBans(user); // it also shows that the token is valid, before a search starts
  if (user && unknown === undefined) {
    const status = await get('/v1/user', { user }).catch((err) => {
      if (err instanceof Refused && err.status === 403) return { unknown: false }; // such a token can give no orders either
      throw err;
    });
    if (shown === asked) showOrders(user, status.unknown);
  }
  if (shown !== asked) return;
  const isSearch = unknown || !(user || room);
  $('results-card').hidden = !isSearch;
  if (isSearch) search(user || q);
  await Promise.all([user && find(question), !isSearch && showProfile(question), !$('leaderboards').hidden && showLeaderboards()]);
  applyRules();
}

/** @param {string} user @param {boolean} isUnknown */
function showOrders(user, isUnknown) {
  unknown = isUnknown;
  if (!unknown) showLogins(user);
  sayOrHide($('player-unknown'), unknown ? `${nobody(user)}.` : '');
  say($('player-name'), unknown ? 'Unknown ID' : visible(user));
  say($('player-id'), unknown ? visible(user) : '');
  const banButton = order(unknown ? 'Ban anyway' : 'Ban', 'ban', '', () => ban(user), 'bad');
  $('player-orders').replaceChildren(...(unknown ? [banButton]
    : [order('Kick', 'player/kick', '', () => kick(user), 'bad'), banButton, ...userButtons(user, () => go('saved', {}))]));
}

/** @param {Record<string, string>} question */
async function find(question) {
  const { user } = question, a = await get('/v1/player', { user, ...period(question) });
  if (shown !== JSON.stringify(question)) return;
  if (unknown && a.connections.length + a.places.length) showOrders(user, false);
  $('player-card').hidden = false;
  $('player-connection').hidden = $('player-places').hidden = Boolean(unknown);
  renew($('player-places'), h('p', {}, ...whereabouts(user, a.places, a.connections)));
  sayOrHide($('player-note'), a.answered < a.asked ? `Only ${a.answered} of ${some(a.asked, 'node')} responded: results may be incomplete.` : '');
  const idle = a.connections.filter((/** @type {Connection} */ c) => !c.rooms.length);
  const trip = (/** @type {string | undefined} */ conn) => ms(a.connections.find((/** @type {Connection} */ c) => c.conn === conn)?.rtt_ms);
  const rows = [...a.places.map((/** @type {Place} */ p) => [roomLink(p.room), p.connected ? 'open' : `lost ${time(p.away)} ago`, trip(p.conn), ...through(p), nodeLink(p.host.split('#')[0])]),
    ...idle.map((/** @type {Connection} */ c) => ['no room', `open since ${clock(c.since)}`, trip(c.conn), ...through(c), '–'])];
  renew($('player-links'), rows.length && !isModerator() ? table(['room', 'connection', 'round trip', 'gateway', 'address', 'connection ID', 'host'], rows) : '');
  showLag(a, question.until ? undefined : a.connections[0]?.rtt_ms);
  say($('player-period'), coverage(question, a));
  showEvents($('player-events'), a.events.filter((/** @type {import('./events.js').Event} */ e) => e.what !== 'round_trip' && e.what !== 'lag').reverse(), user);
}

/** @param {Partial<Connection>} c */
const through = ({ gateway, address, conn }) => [gateway ? nodeLink(gateway) : '–', address || '–', conn ? h('code', {}, conn) : '–'];

/** @param {string} user @param {Place[]} places @param {Connection[]} connections */
function whereabouts(user, places, connections) {
  const all = [...new Set(places.map((p) => p.room))], shared = all.filter((room) => !room.endsWith(`/${user}`) && !room.includes('/user~'));
  const rooms = (shared.length ? shared : all).flatMap((room, i) => [i ? ', ' : '', roomLink(room)]);
  if (!connections.length) return rooms.length ? ['Disconnected, with a seat kept in ', ...rooms] : ['Not online.'];
  return [h('b', { class: 'online' }, 'Online'), ...(rooms.length ? [' in ', ...rooms] : [', in no room.'])];
}

/** @param {string} [only] a user */
async function showBans(only) {
  /** @type {Ban[]} */
  const bans = (await get('/v1/bans')).bans.filter((/** @type {Ban} */ b) => !only || b.user === only);
  sayOrHide($('player-ban'), only && bans.length ? `Banned until ${clock(bans[0].until)}.` : '');
  renew($('bans'), bans.length ? table(['user', 'until', '', 'reason', 'by'], bans.map((b) => [
    userLink(b.user), clock(b.until), order('Unban', 'unban', '', () => unban(b.user)), h('div', { class: 'wrap' }, visible(b.reason)), visible(b.by ?? '–')]))
    : h('p', { class: 'soft' }, 'No bans.'));
}

/** @param {string} user */
async function kick(user) {
  const who = await described(user);
  const answer = await ask({ title: `Kick ${who} from all rooms?`, text: 'The player is removed from every room, but can rejoin. Seats in kinds with UserSeats are kept.', ok: 'Kick', bad: true,
    fields: [{ label: 'reason, shown to the player', value: 'removed by the operators', most: 256 }] });
  if (answer && await act('', async () => {
    const done = await post('/v1/player/kick', { user, reason: answer[0] });
    return `${who} was removed from ${some(done.rooms.length, 'room')}; ${some(done.connections, 'connection')} closed`;
  })) refresh(null, opened().question);
}

/** @param {string} user */
async function ban(user) {
  const warning = `${nobody(user)}, so the ban affects nobody so far. A ban takes an ID, not a display name.`;
  const who = await described(user);
  const answer = await ask({ title: `Ban ${who}?`, text: unknown ? warning : 'The player is kicked from all rooms and cannot connect until the ban expires. An earlier ban that lasts longer stays.', ok: 'Ban', bad: true,
    fields: [{ label: 'duration', choices: TIMES, value: `${24 * HOUR}` }, { label: 'reason, shown to the player', value: 'banned by the operators', most: 200 }] });
  if (answer && await act('', async () => {
    const done = await post('/v1/ban', { user, for: Number(answer[0]), reason: answer[1] });
    return done.unknown ? warning : `${who} is banned until ${clock(done.ban.until)}`;
  })) refresh(null, opened().question);
}

/** @param {string} user */
async function unban(user) {
  const who = await described(user);
  if (await ask({ title: `Unban ${who}?`, ok: 'Unban' }) && await act(`${who} is no longer banned`, () => post('/v1/unban', { user }))) showBans(opened().question.user);
}
