// The playground: players side by side in any room of the game, each with a connection of its own.
import { watchCluster } from './cluster.js';
import { kinds } from './dev.js';
import { $, h, memory, say } from './dom.js';
import { showRooms } from './lobby.js';
import { Player } from './player.js';
import { User } from './user.js';

/** @typedef {import('./player.js').Seat} Seat */

/** @type {Record<string, import('./dev.js').Kind>} */
let known = {};
/** @type {Player[]} */
let players = [];

const anyRoom = $('room').placeholder;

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
  if (names.join() !== offered) offer(names, $('kind').value || memory.get('kind', localStorage));
  for (const p of players) p.learn();
}

/** Lets one choose a kind, or type it if none is known. @param {string[]} names @param {string} chosen */
function offer(names, chosen) {
  offered = names.join();
  const field = names.length > 0 ? h('select', { id: 'kind' }, ...names.map((name) => new Option(name))) : h('input', { id: 'kind', required: true });
  if (names.length === 0 || names.includes(chosen)) field.value = chosen ?? '';
  field.onchange = remind;
  $('kind').replaceWith(field);
  remind();
}

/** Fills in what was used with the kind before, and shows its rooms. */
function remind() {
  const kind = $('kind').value, last = memory.get(`join:${kind}`, localStorage);
  showRooms(kind, (room) => { $('room').value = room; $('join').requestSubmit(); });
  const own = known[kind]?.per_user ?? false;
  $('room').value = own ? '' : last?.room ?? 'one';
  $('room').disabled = own;
  $('room').placeholder = own ? "the user's own" : anyRoom;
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
  user.element.append(player.element);
  user.fit();
  if (!user.element.isConnected) $('players').append(user.element);
  keep();
}

const keep = () => { memory.set('seats', players.map((p) => p.seat)); document.body.classList.toggle('empty', players.length === 0); };

$('join').onsubmit = (/** @type {SubmitEvent} */ e) => {
  e.preventDefault();
  const [kind, room, user, data] = ['kind', 'room', 'user', 'data'].map((id) => $(id).value.trim());
  memory.set('kind', kind, localStorage);
  memory.set(`join:${kind}`, { room, data }, localStorage);
  const id = Math.max(0, ...players.map((p) => p.seat.id)) + 1;
  sit({ id, kind, room, user: user || (known[kind]?.per_user ? `player-${id}` : ''), data, spectates: e.submitter === $('spectate') });
  players.at(-1)?.element.scrollIntoView({ behavior: 'smooth', block: 'nearest', inline: 'end' });
};

await learn();
for (const seat of memory.get('seats') ?? []) if (!offered || seat.kind in known) sit(seat); // another game may have been here
keep();
addEventListener('focus', learn);
setInterval(() => { for (const p of players) p.update(); }, 250);
watchCluster(() => players);
