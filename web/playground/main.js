// The playground: players side by side in any room of the game, each with a connection of its own.
import { watchCluster } from './cluster.js';
import { oneAtATime } from './common/buttons.js';
import { kinds } from './dev.js';
import { $, h, memory, say } from './dom.js';
import { partFor } from './fields.js';
import { showRooms } from './lobby.js';
import { Player } from './player.js';
import { proposalFor } from './proposal.js';
import { User } from './user.js';

/** @typedef {import('./player.js').Seat} Seat */

/** @type {Record<string, import('./dev.js').Kind>} */
let known = {};
/** @type {Player[]} */
let players = [];

/** The kinds that one can choose. @type {string | undefined} */
let offered;

/** Finds out what the game serves: a new build may have other kinds and inputs. */
async function learn() {
  try {
    known = await kinds();
    if ($('note').dataset.from === 'kinds') note('', '');
  } catch (/** @type {any} */ err) {
    note(`Cannot load the game's kinds: ${err.message}`, 'kinds');
  }
  const names = Object.keys(known);
  if (JSON.stringify(names.map(option)) !== offered) offer(names, $('kind').value || memory.get('kind', localStorage));
  for (const p of players) p.learn();
}

/** Returns the text and the value of a kind in the list. @param {string} name */
function option(name) {
  const { mark } = proposalFor(known[name]);
  return [mark ? `${name} (${mark})` : name, name];
}

/** Lets one choose a kind, or type it if none is known. @param {string[]} names @param {string} chosen */
function offer(names, chosen) {
  offered = JSON.stringify(names.map(option));
  const field = names.length > 0 ? h('select', { id: 'kind' }, ...names.map((name) => new Option(...option(name)))) : h('input', { id: 'kind', required: true });
  if (names.length === 0 || names.includes(chosen)) field.value = chosen ?? '';
  else field.value = names.find((name) => !proposalFor(known[name]).mark && !known[name].names) ?? names[0];
  field.onchange = remind;
  $('kind').replaceWith(field);
  remind();
}

/** Fills in what was used with the kind before, and shows its rooms. */
function remind() {
  const kind = $('kind').value, last = memory.get(`join:${kind}`, localStorage);
  showRooms(kind, (room) => { $('room').value = room; $('join').requestSubmit(); });
  const own = known[kind]?.per_user ?? false, { room, placeholder, hint } = proposalFor(known[kind]), settings = known[kind]?.create;
  $('room').value = own || !room ? '' : last?.room ?? room;
  $('room').disabled = own;
  $('room').placeholder = placeholder;
  $('room').required = hint !== '';
  say($('kind-hint'), hint);
  $('settings').closest('label').hidden = !settings;
  $('settings').value = settings ? last?.settings || JSON.stringify(partFor(settings).read()) : '';
  $('data').value = last?.data ?? '';
}

/** @param {string} text @param {string} from */
function note(text, from) {
  say($('note'), text);
  $('note').dataset.from = from;
}

/** @param {Seat} seat */
function sit(seat) {
  const user = (seat.user && players.find((p) => p.seat.user === seat.user)?.user) || new User(seat, () => {
    $('user').value = seat.user;
    $('kind').focus();
  });
  const player = new Player(seat, user, (kind) => known[kind], (gone) => {
    players = players.filter((p) => p !== gone);
    user.fit();
    keep();
  });
  players.push(player);
  player.joined.then(keep); // it may have created its room
  user.element.append(player.element);
  user.fit();
  if (!user.element.isConnected) $('players').append(user.element);
  keep();
  return player;
}

const keep = () => { memory.set('seats', players.map((p) => p.seat)); document.body.classList.toggle('empty', players.length === 0); };

const nextID = () => Math.max(0, ...players.map((p) => p.seat.id)) + 1;

// As a game's page does, a player first joins her own rooms, because others may look her up there.
const join = oneAtATime(async (/** @type {boolean} */ spectates) => {
  const [kind, room, typedUser, data, settings] = ['kind', 'room', 'user', 'data', 'settings'].map((id) => $(id).value.trim());
  memory.set('kind', kind, localStorage);
  memory.set(`join:${kind}`, { room, data, settings }, localStorage);
  const ownKinds = Object.keys(known).filter((name) => known[name].per_user && !known[name].created_by);
  const user = typedUser || (ownKinds.length > 0 || known[kind]?.per_user ? `player-${nextID()}` : '');
  const isNew = !players.some((p) => p.seat.user === user);
  if (isNew && !spectates && !known[kind]?.per_user) {
    await Promise.all(ownKinds.map((own) => sit({ id: nextID(), kind: own, room: '', user, data: memory.get(`join:${own}`, localStorage)?.data ?? '' }).joined));
  }
  const player = sit({ id: nextID(), kind, room, user, data, spectates, settings: room || spectates ? '' : settings });
  player.element.scrollIntoView({ behavior: 'smooth', block: 'nearest', inline: 'end' });
  await player.joined;
  if (settings && $('kind').value === kind) $('room').value ||= player.seat.room; // for the next player
}, $('join').querySelectorAll('button'));

$('join').onsubmit = (/** @type {SubmitEvent} */ e) => {
  e.preventDefault();
  join(e.submitter === $('spectate'));
};

await learn();
for (const seat of memory.get('seats') ?? []) if (Object.keys(known).length === 0 || seat.kind in known) sit(seat); // another game may have been here
keep();
addEventListener('focus', learn);
setInterval(() => { for (const p of players) p.update(); }, 250);
watchCluster(() => players);
