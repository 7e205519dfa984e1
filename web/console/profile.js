// A player's name and own rooms.
import { get, post } from './api.js';
import { $, h, say } from './dom.js';
import { Fields } from './fields.js';
import { isModerator, whyDenied } from './identity.js';
import { learnName } from './names.js';
import { visible } from './text.js';

const EVERY = 3000; // milliseconds between reads, each of which is in the audit log

/** @type {Map<string, Fields>} */
let forms = new Map();
let due = 0;

/** Forgets the player that is shown. */
export function clearProfile() {
  forms = new Map();
  due = 0;
  $('player-data').replaceChildren();
}

/** @param {{user?: string, room?: string}} whose a room stands for a user whose ID is not stored */
export async function showProfile({ user, room = '' }) {
  const mine = forms, denied = whyDenied('POST /v1/data/profiles');
  if (Date.now() < due || (document.hidden && due)) return;
  if (denied) {
    $('player-data').replaceChildren(h('p', { class: 'card soft' }, `The player's name and data are hidden. ${denied}`));
    return;
  }
  /** @type {Pick<import('./search.js').Profile, 'room' | 'name' | 'live'>[]} */
  const profiles = user ? (await post('/v1/data/profiles', { user })).profiles : [await ownerless(room)];
  if (forms !== mine) return;
  due = Date.now() + EVERY;
  profiles.sort((a, b) => Number(!a.name) - Number(!b.name) || a.room.localeCompare(b.room));
  const name = profiles[0]?.name;
  if (user) learnName(user, name ?? '', profiles.map((p) => p.room));
  say($('player-name'), visible(name || user || room));
  say($('player-id'), visible(name ? user ?? '' : ''));
  if (isModerator()) return;
  for (const p of profiles.filter((found) => !forms.has(found.room))) {
    const form = new Fields(p.room);
    forms.set(p.room, form);
    $('player-data').append(form.element);
  }
  await Promise.all([...forms].map(([id, form]) => form.refresh(profiles.some((p) => p.room === id && p.live))));
}

/** Describes a room whose name is a hash. Once its user is a member, it opens that user's page. @param {string} room */
async function ownerless(room) {
  if (isModerator()) return { room, live: false, name: '' };
  const here = location.hash, { live, members } = await get('/v1/saved/room', { room });
  if (members[0]?.user && location.hash === here) location.replace(`#players?${new URLSearchParams({ user: members[0].user })}`);
  return { room, live, name: '' };
}
