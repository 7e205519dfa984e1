// The leaderboard's panel, and the dialog in which players choose their names.
import type { LimpetError, Room } from './client/limpet.js';
import { $ } from './hud.js';
import { constants, type Entry } from './limpet-kinds.js';
import { element } from './profile.js';

type Row = Pick<Entry, 'rank' | 'user' | 'name' | 'score'>;

/** Shows the top of the board as it changes, and below it the player with its neighbors. */
export function showRanks(profile: Room<'profile'>, board: Room<'ranks'>) {
  let near: Row[] = [], players = 0;

  function draw() {
    const me = profile.shared.card.user, top: Row[] = board.shared.entries;
    const isMe = ({ user }: Row) => user === me;
    const below = top.some(isMe) ? [] : near.filter(({ rank, user }) => rank > top.length && !top.some((row) => row.user === user));
    const rows = [...top, ...below], mine = rows.find(isMe);
    $('ranks').replaceChildren(...rows.map((row, i) => element('li',
      { className: `${isMe(row) ? 'mine' : ''} ${i > 0 && row.rank > rows[i - 1].rank + 1 ? 'gap' : ''}` },
      element('b', {}, String(row.rank)), element('span', {}, row.name), String(row.score))));
    $('rank').textContent = mine ? `You: ${mine.rank} of ${Math.max(players, rows.at(-1)!.rank)}` : 'Duel to get a rank';
  }

  async function askForRank() {
    if (profile.state !== 'joined' || document.hidden) return;
    const result = (await profile.request({ type: 'GetRank' }).catch(() => undefined))?.json; // the next try follows soon
    if (result) [near, players] = [result.entries ?? [], result.players];
    draw();
  }

  let seen = '';
  profile.follow(({ card }) => {
    if (seen !== `${card.name} ${card.rating}`) setTimeout(askForRank, seen ? 500 : 0); // a change first has to reach the board
    seen = `${card.name} ${card.rating}`;
  });
  setInterval(askForRank, 15_000);
  board.follow(draw);
}

/** Lets the player change its name by clicking it. */
export function offerNames(profile: Room<'profile'>) {
  const dialog = $('naming') as HTMLDialogElement, input = $('wanted') as HTMLInputElement;
  input.minLength = constants.name.minName;
  input.maxLength = constants.name.maxName;
  $('name').onclick = () => {
    input.value = profile.shared.card.name;
    $('refusal').textContent = '';
    dialog.showModal();
    input.select();
  };
  $('keep').onclick = () => dialog.close();
  $('rename').onsubmit = (e) => {
    e.preventDefault();
    profile.request({ type: 'SetName', name: input.value })
      .then(() => dialog.close(), (err: LimpetError) => { $('refusal').textContent = `Sorry, ${err.text}.`; });
  };
}
