// The search for players by ID or display name. Its results appear while the store is still being searched.
import { get, post } from './api.js';
import { $, h, renew, say } from './dom.js';
import { userLink } from './events.js';
import { whyDenied } from './identity.js';
import { userName } from './names.js';
import { go, opened } from './pages.js';
import { clock, count, message, quoted, some, visible } from './text.js';

/** @typedef {{room: string, user: string, name: string, login?: string, used: string, live: boolean, match: number, error?: string}} Profile */

const MOST = 50;
const RECENT = 10; // players who are listed without a search
const PART = 1, WHOLE = 3; // values of Profile.match
const DAY = 86_400; // seconds for which nodes keep their history
const MAX_USER = 128; // bytes

/** The search that may continue. @type {{text: string} | null} */
let current = null;

addEventListener('hashchange', () => { current = null; });
$('player-form').addEventListener('submit', (/** @type {SubmitEvent} */ e) => {
  e.preventDefault();
  current = null;
  go('players', { q: $('player').value.trim() });
});

/** Starts a search, unless it is the current one. Without text, it lists the latest players. @param {string} text */
export function search(text) {
  if (current?.text === text) return;
  const mine = current = { text };
  say($('results-title'), text ? `Players matching “${quoted(text)}”` : 'Recent players');
  say($('results-note'), 'Searching…');
  $('results').replaceChildren();
  run(mine).catch((err) => { if (current === mine) say($('results-note'), `The search is incomplete: ${visible(message(err))}`); });
}

/** @param {{text: string}} mine */
async function run(mine) {
  const { text } = mine, most = text ? MOST : RECENT;
  let best = await knownToNodes(text), scanned = 0, unreadable = 0, after = '';
  if (current !== mine) return;
  show(best);
  const denied = whyDenied('POST /v1/data/profiles');
  if (denied) {
    say($('results-note'), `Names and offline players are not searched. ${denied}`);
    return;
  }
  do {
    const page = await post('/v1/data/profiles', { text, after });
    if (current !== mine) return;
    best = merge([...page.profiles, ...best]).slice(0, most);
    [scanned, unreadable, after] = [scanned + page.scanned, unreadable + page.unreadable, page.next];
    show(best);
    say($('results-note'), `Searching… ${some(scanned, 'stored room')} so far.`);
  } while (after);
  let outcome = text ? `${some(best.length, 'player')} found.` : '';
  if (text && best.length === most) outcome = `These are the best ${most} matches: type more to see others.`;
  say($('results-note'), [outcome,
    scanned ? `Users have ${some(scanned, 'stored room')}.` : 'No user has a stored room, so players are found by ID only.',
    unreadable ? `${count(unreadable)} of them cannot be read.` : ''].join(' ').trim());
  if (opened().question.q && !best.length) $('results-note').append(' ', userLink(text, 'Use the text as an ID'));
}

/** Finds users who need have no room: the one with that ID, and online ones whose ID contains it. @param {string} user @returns {Promise<Profile[]>} */
async function knownToNodes(user) {
  if (!user || new TextEncoder().encode(user).length > MAX_USER) return [];
  const player = await get('/v1/player', { user, since: DAY });
  const played = player.connections.length + player.places.length > 0 || player.events.some((/** @type {{what: string}} */ e) => e.what !== 'order');
  const bare = { room: '', name: '', used: '' };
  const isChance = (/** @type {string} */ id) => id.startsWith('guest~') && user.length < 6; // guests' IDs are random letters
  /** @type {string[]} */
  const similar = player.similar ?? [];
  return [...(!played ? [] : [{ ...bare, user, live: player.connections.length > 0, match: WHOLE }]),
    ...similar.filter((id) => !isChance(id)).map((id) => ({ ...bare, user: id, live: true, match: PART }))];
}

/** Returns one profile for each person, the best first. @param {Profile[]} profiles */
function merge(profiles) {
  /** @type {Map<string, Profile>} */
  const people = new Map();
  const owner = (/** @type {Profile} */ p) => p.room.split('/')[1];
  for (const p of profiles) {
    const user = p.user || profiles.find((other) => other.user && owner(other) === owner(p))?.user || '';
    const was = people.get(user || owner(p)) ?? p;
    people.set(user || owner(p), { ...was, user, name: was.name || p.name, login: was.login || p.login, live: was.live || p.live, match: Math.max(was.match, p.match) });
  }
  const used = (/** @type {Profile} */ p) => Date.parse(p.used) || 0;
  return [...people.values()].sort((a, b) => b.match - a.match || Number(b.live) - Number(a.live) || used(b) - used(a));
}

/** @param {Profile[]} profiles */
function show(profiles) {
  renew($('results'), ...profiles.map((p) => h('li', {},
    h('a', { href: `#players?${new URLSearchParams(p.user ? { user: p.user } : { room: p.room })}` }, p.user && !p.name ? userName(p.user) : h('bdi', {}, visible(p.name || p.room))),
    h('code', { class: 'soft' }, visible(p.name && (p.user || p.room)), p.login ? h('div', {}, `login ${quoted(p.login)}`) : ''),
    h('span', { class: 'soft small' }, p.live ? 'active now' : p.used && `active ${clock(p.used)}`))));
}
