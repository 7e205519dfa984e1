import { showAccount } from './account.js';
import type { AnyRoom, LimpetError } from './client/limpet.js';
import { client, overlay } from './connection.js';
import { showField } from './field.js';
import { $, once } from './hud.js';
import { constants } from './limpet-kinds.js';
import { showProfile } from './profile.js';
import { offerNames, showRanks } from './ranks.js';

// The player is in two rooms: its own profile, and a place.
const joining = overlay.watch(client.join('profile'));
void showAccount(joining);
const profile = await joining;
const meet = showProfile(profile);
offerNames(profile);
profile.on('left', ({ reason }) => { // a player has one window, and another has taken over
  if (reason === 'kicked') void place?.leave();
});

// Spectators cannot send, but far more of them fit in a room. The profile asks for the player's own rank.
client.join('ranks', 'main', { mode: 'spectate' })
  .then((board) => showRanks(profile, board), () => { $('rank').textContent = 'Not available'; });

// A tab has one place, so it stores it under one key. A reload then finds the seat, wherever transfers have led.
const persist = {
  getItem: () => sessionStorage.getItem('place'),
  setItem: (_: string, seat: string) => sessionStorage.setItem('place', seat),
  removeItem: () => sessionStorage.removeItem('place'),
};

let place: AnyRoom | undefined; // comparing its kind narrows its type
showField(() => place, meet);
await enter(profile.shared.card.place); // where this user is playing, perhaps in another tab

/** Joins the room KIND/NAME if that is possible, and otherwise a harbor. Transfers then change the room behind `place`. */
async function enter(id = '') {
  if (profile.state === 'left') return;
  const [kind, name] = id.split('/');
  try {
    const joined = await (id ? client.join(kind, name, { mode: 'join', persist }) : client.join<string>('harbor', '', { persist }));
    const room = place = overlay.watch(joined) as AnyRoom;
    room.follow(() => show(room));
    room.on('message', ({ json }) => overlay.say(`You cannot go there: ${json.reason}`));
  } catch (err) {
    if (id) await enter();
    else overlay.end(err as LimpetError);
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
$('cancel').onclick = once(() => place?.leave().then(() => enter()));
