// What happened, as a list that reads from the newest event to the oldest.
import { h, renew } from './dom.js';
import { isModerator } from './identity.js';
import { ownerOf, userName } from './names.js';
import { open } from './room.js';
import { clock, few, quoted, visible, zone } from './text.js';

/** @typedef {{time: string, what: string, node?: string, room?: string, member?: number, user?: string, conn?: string, operator?: string, text?: string,
 *   cause?: string, detail?: string, seconds?: number, ongoing?: boolean, worst_ms?: number, rtt_ms?: number}} Event */

const OF_PLAYERS = ['connected', 'disconnected', 'refused']; // also before anybody knows who they are

/** Makes a link that opens a room. @param {string} room */
export function roomLink(room) {
  if (isModerator()) return h('span', {}, visible(room));
  const button = h('button', { type: 'button', class: 'link' }, visible(room));
  button.addEventListener('click', () => open(room));
  return button;
}

/** @param {string} user @param {string} [name] */
export const userLink = (user, name) => h('a', { href: `#players?user=${encodeURIComponent(user)}` }, name ? h('bdi', {}, visible(name)) : userName(user));

/** @param {string} name */
export const nodeLink = (name) => h('a', { class: 'node', href: `#node?name=${encodeURIComponent(name)}` }, visible(name));

/** What happened, with the room's name as a link. @param {Event} e @returns {(Node | string)[]} */
function said({ what, text = what.replaceAll('_', ' '), room, user }) {
  const at = room ? text.indexOf(room) : -1;
  if (!room) return [visible(text)];
  const owner = user ? '' : ownerOf(room), link = [roomLink(room), owner && ` (${quoted(owner)})`];
  return at < 0 ? [visible(text), ' ', ...link] : [visible(text.slice(0, at)), ...link, visible(text.slice(at + room.length))];
}

/** @param {Event} e @param {string} [about] the user whose events these are */
function line(e, about) {
  const player = e.member || e.conn || OF_PLAYERS.includes(e.what);
  const who = e.user ? userLink(e.user) : e.member ? `member ${e.member}` : player ? 'a player' : e.node ? nodeLink(e.node) : '';
  const beside = [e.operator && !e.text?.startsWith(e.operator) && `by ${visible(e.operator)}`, (e.user || player) && e.node && `at ${e.node}`, e.conn && `conn ${visible(e.conn)}`].filter(Boolean).join(', ');
  return h('li', { 'data-what': e.what }, h('time', { datetime: e.time }, clock(e.time)),
    h('div', {}, e.user && e.user === about ? '' : who, ' ', h('bdi', {}, ...said(e)), ' ', h('span', { class: 'soft small' }, beside)));
}

/** @param {HTMLElement} list @param {Event[]} events the newest first @param {string} [about] */
export const showEvents = (list, events, about) => renew(list, ...(events.length
  ? events.map((e) => line(e, about)) : [h('li', { class: 'soft' }, 'No events.')]));

/** Converts a form's local times for the API. @param {Record<string, string>} question */
export function period({ from, until }) {
  const exact = (/** @type {string} */ local) => (Date.parse(local) ? new Date(local).toISOString() : undefined);
  return { from: exact(from), until: exact(until) };
}

/**
 * Says which time a response covers, and what it lacks.
 * @param {Record<string, string>} question
 * @param {{left_off?: number, complete_from?: string, kept_from?: string, started?: {node: string, time: string}[]}} answer
 */
export function coverage(question, { left_off: omitted, complete_from: complete, kept_from: kept, started = [] }) {
  const { from, until } = period(question);
  return [
    `${from ? `From ${clock(from)} until ${until ? clock(until) : 'now'}` : until ? `Until ${clock(until)}` : 'The last hour'} (${zone()})`,
    omitted || complete ? `some events are omitted${complete ? `, including all before ${clock(complete)}` : ''}` : '',
    kept ? `events before ${clock(kept)} have expired` : '',
    started?.length ? `no events from before the start of ${few(started.map((s) => `${s.node.split('#')[0]} at ${clock(s.time)}`))}` : '',
  ].filter(Boolean).join('; ');
}
