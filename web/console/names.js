// The names by which moderators know players. The API speaks of IDs, so the page looks their names up, several at a time.
import { post } from './api.js';
import { h, say } from './dom.js';
import { whyDenied } from './identity.js';
import { quoted, visible } from './text.js';

const KEPT_MS = 300_000; // each lookup is in the audit log
const RETRY_MS = 10_000;
const MOST = 2000; // names that are kept
const AT_ONCE = 50; // as api.MaxProfiles

/** @type {Map<string, {name: string, rooms: string[], until: number}>} */
const known = new Map();
/** Users whose names are wanted, or on their way. @type {Set<string>} */
const wanted = new Set();
let lookups = Promise.resolve();

/**
 * Records a user's name, which may be '', and shows it wherever the page names her.
 * @param {string} user @param {string} name @param {string[]} rooms her own
 */
export function learnName(user, name, rooms, keptMs = KEPT_MS) {
  const changed = (known.get(user)?.name ?? '') !== name;
  known.delete(user);
  known.set(user, { name, rooms, until: Date.now() + keptMs });
  for (const oldest of known.keys()) {
    if (known.size <= MOST) break;
    known.delete(oldest);
  }
  if (changed) for (const shown of document.querySelectorAll(`[data-user="${CSS.escape(user)}"]`)) say(shown, visible(name || user));
}

/** Returns a user's name as far as it is known, or ''. It has one looked up that is not. @param {string} user */
function nameOf(user) {
  const { name = '', until = 0 } = known.get(user) ?? {};
  if (until < Date.now() && !wanted.has(user) && !whyDenied('POST /v1/data/profiles')) {
    wanted.add(user);
    lookups = lookups.then(lookUp);
  }
  return name;
}

async function lookUp() {
  const users = [...wanted].slice(0, AT_ONCE);
  if (users.length === 0) return;
  /** @type {import('./search.js').Profile[] | undefined} */
  const profiles = await post('/v1/data/profiles', { users }, 3).then((page) => page.profiles, () => undefined); // the IDs stay on the page
  for (const user of users) {
    wanted.delete(user);
    const own = profiles?.filter((p) => p.user === user), { name = '', rooms = [] } = known.get(user) ?? {};
    if (own) learnName(user, own.find((p) => p.name)?.name ?? '', own.map((p) => p.room));
    else learnName(user, name, rooms, RETRY_MS);
  }
}

/** Makes an element that shows a user's name, or her ID if she has none. @param {string} user */
export const userName = (user) => h('bdi', { 'data-user': user, title: visible(user) }, visible(nameOf(user) || user));

/** Names a user in a sentence. It adds her ID, because players may share a name. @param {string} user */
export async function described(user) {
  if (!nameOf(user) && wanted.has(user)) await lookups;
  const name = nameOf(user);
  return name && name !== user ? `${quoted(name)} (${quoted(user)})` : quoted(user);
}

/** Returns the user whose own room this may be. @param {string} room */
const userOf = (room) => room.slice(room.indexOf('/') + 1);

/** Returns the name of the user whose own room this is, as far as it is known, or ''. @param {string} room */
export function ownerOf(room) {
  const user = userOf(room), name = nameOf(user);
  return name !== user && known.get(user)?.rooms.includes(room) ? name : '';
}

/** Names a room in a sentence, with its owner if it has one. It looks her up anew, because a change may have renamed her. @param {string} room */
export async function describedRoom(room) {
  const entry = known.get(userOf(room));
  if (entry) entry.until = 0;
  ownerOf(room);
  await lookups;
  const name = ownerOf(room);
  return name ? `${visible(name)} (${room})` : room;
}
