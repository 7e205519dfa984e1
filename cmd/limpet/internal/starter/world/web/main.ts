import { confirmSwitch, showAccount } from './account.js';
import { connect, type AnyRoom, type LimpetError } from './client/limpet.js';
import { showField } from './field.js';
import { $, flash, once, showConnection, showStatus } from './hud.js';
import { constants, types } from './limpet-kinds.js';
import { explain } from './players.js';
import { showProfile } from './profile.js';
import { offerNames, showRanks } from './ranks.js';

// With ?new, this tab is a guest of its own.
const client = connect({ guest: location.search === '?new' ? sessionStorage : true, confirmSwitch, types });
client.on('user', () => location.reload()); // after a sign-out, perhaps in another tab
void showAccount(client); // also for a banned player, who may share the device with another

// The player is in two rooms: its own profile, and a place.
const profile = await showConnection(client, client.join('profile'));
const meet = showProfile(profile);
offerNames(profile);
profile.on('left', () => { // another window has taken over, unless the whole client has stopped
  if (client.state !== 'closed') void place?.leave().finally(() => client.close());
});

// Spectators cannot send, but far more of them fit in a room. The profile asks for the player's own rank.
client.join('ranks', 'main', { mode: 'spectate' })
  .then((board) => showRanks(profile, board), () => { $('rank').textContent = 'Not available'; });

let place: AnyRoom | undefined; // comparing its kind narrows its type
showField(() => place, meet);
await enter(profile.shared.card.place); // where this user is playing, perhaps in another tab

/** Joins the room KIND/NAME if that is possible, and otherwise a harbor. Transfers then change the room behind `place`. */
async function enter(id = '') {
  if (profile.state === 'left') return;
  const [kind, name] = id.split('/');
  try {
    const joined = await (id ? client.join(kind, name, { mode: 'join' }) : client.join<string>('harbor'));
    const room = place = joined as AnyRoom;
    showStatus(joined);
    room.follow(() => show(room));
    room.on('message', ({ json }) => flash(`You cannot go there: ${json.reason}`, 4));
    // After a kick, wait to see whether another window has taken over the profile, too.
    room.on('left', ({ reason }) => setTimeout(() => enter(), reason === 'kicked' ? 2000 : 0));
  } catch (err) {
    if (!id) flash(explain(err as LimpetError), 3);
    setTimeout(() => enter(), id ? 0 : 3000);
  }
}

function show(room: AnyRoom) {
  const until = (time: number) => Math.max(0, Math.ceil((time - room.now()) / 1000)); // seconds
  const inZone = room.kind === 'harbor' || room.kind === 'reef';
  let title = inZone ? room.kind : '', banner = '';
  if (room.kind === 'ranked') {
    const { waiting, ticket } = room.shared;
    const left = until((ticket?.since ?? room.now()) + constants.profile.botsAfter);
    write('waited', `${waiting} in the queue. A bot joins ${left > 0 ? `in ${left} s` : 'now'}.`);
  }
  if (room.kind === 'duel') {
    const { walkers, starts, ends, over } = room.shared;
    const mine = walkers.get(room.member)?.score ?? 0, theirs = [...walkers].find(([id]) => id !== room.member)?.[1].score ?? 0;
    title = `${mine} : ${theirs} · first to ${constants.duel.goal}${over || until(starts) ? '' : ` · ${until(ends)} s`}`;
    if (until(starts)) banner = String(until(starts));
    if (over) banner = mine > theirs ? 'You win!' : mine < theirs ? 'You lose' : 'A draw';
  }
  $('stage').dataset.place = room.kind;
  $('travel').hidden = $('play').hidden = !inZone;
  $('queue').hidden = room.kind !== 'ranked';
  write('travel', room.kind === 'harbor' ? 'To the reef' : 'To the harbor');
  write('place', title);
  write('winner', banner);
}

// Rewriting the same text would make screen readers repeat it.
function write(id: string, text: string) {
  if ($(id).textContent !== text) $(id).textContent = text;
}

setInterval(() => { if (place?.state === 'joined') show(place); }, 250); // for the countdowns

const act = (type: 'Travel' | 'Play') => once(() => {
  if (place?.state === 'joined' && (place.kind === 'harbor' || place.kind === 'reef')) place.send({ type });
});
$('travel').onclick = act('Travel');
$('play').onclick = act('Play');
$('cancel').onclick = () => place?.leave();
