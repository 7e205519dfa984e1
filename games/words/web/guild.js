// The view of the player's guild, or of the directory if she has none.
import { $, action, button, client, element, nameOf, profile, show } from './page.js';

export const openGuild = () => (profile.shared.guild ? openHall(profile.shared.guild.slice('guild/'.length)) : openDirectory());

async function openDirectory() {
  const room = await client.join('guilds', 'all'), typed = $('enroll').guild;
  show('directory', room);
  const enroll = async (/** @type {string} */ name) => {
    await profile.request({ type: 'JoinGuild', Name: name });
    await openHall(name);
  };
  const search = async () => {
    const { json: found } = await room.request({ type: 'Search', Prefix: typed.value });
    $('found').replaceChildren(...(found ?? []).map(({ Name: name, Size: size }) => element('li', {},
      element('span', {}, name, element('small', {}, size === 1 ? '1 player' : `${size} players`)), button('Join', () => enroll(name)))));
  };
  $('enroll').onsubmit = action(() => enroll(typed.value));
  typed.oninput = () => search().catch(() => {}); // it fails only if the view has closed
  await search();
}

/** @param {string} name */
async function openHall(name) {
  const room = await client.join('guild', name), gold = () => $('amount').valueAsNumber || 0;
  show('guild', room);

  room.follow(({ bank, leader, given }) => {
    $('bank').textContent = `${name} has ${bank} gold`;
    $('roster').replaceChildren(...[...given].map(([user, sum]) => {
      const row = element('li', {}, element('span', {}, nameOf(user), element('small', {}, `${user === leader ? 'Leader, gave' : 'Gave'} ${sum}`)));
      if (leader !== client.user) return row;
      row.append(button('Award', () => room.request({ type: 'Award', User: user, Gold: gold() })));
      if (user !== leader) row.append(button('Expel', () => confirm(`Expel ${nameOf(user)}?`) && room.send({ type: 'Expel', User: user })));
      return row;
    }));
  });
  $('deposit').onsubmit = action(() => profile.request({ type: 'Deposit', Gold: gold() }));
  $('quit').onclick = action(() => confirm('Leave this guild?') && room.leave());
  showChat(room);
}

/** @param {import('./client/limpet.js').Room<'guild'>} room */
function showChat(room) {
  const lines = $('lines'), typed = $('say').text;
  const row = (/** @type {string} */ user, /** @type {string} */ text) => element('li', {}, element('b', {}, `${nameOf(user)}: `), text);
  let oldest = room.shared.recent[0]?.n ?? 1;
  lines.replaceChildren();
  room.each(room.shared.recent, ({ user, text }) => {
    lines.append(row(user, text));
    lines.scrollTop = lines.scrollHeight;
  });

  $('older').hidden = oldest === 1;
  $('older').onclick = action(async () => {
    const older = (await room.request({ type: 'History', Before: oldest })).json ?? [];
    lines.prepend(...older.map((line) => row(line.User, line.Text)));
    lines.scrollTop = 0;
    oldest = older[0]?.N ?? 1;
    $('older').hidden = oldest === 1;
  });
  $('say').onsubmit = action(() => {
    room.send({ type: 'Say', Text: typed.value });
    typed.value = '';
  });
}
