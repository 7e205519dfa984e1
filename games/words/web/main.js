// Words (games/words): the player's gold, and the list of her matches.
import { openGuild } from './guild.js';
import { openMatch, turnText } from './match.js';
import { $, action, button, client, element, nameOf, overlay, profile, query, show } from './page.js';

const DAY = 86_400_000;

profile.follow(({ gold, wins, matches }) => {
  $('purse').textContent = `${gold} gold, ${wins} won`;
  const begun = [...matches].filter(([, match]) => match.opponent).sort(([, a], [, b]) => Number(b.myTurn) - Number(a.myTurn));
  $('list').replaceChildren(...begun.map(([id, { opponent, myTurn, deadline }]) => element('li', {},
    element('span', {}, nameOf(opponent), element('small', { className: myTurn ? 'mine' : '' }, turnText(myTurn, deadline))),
    button('Open', () => openMatch(id.slice('match/'.length))))));
});
profile.listen(({ wins }) => wins, (wins, before = wins) => { if (wins > before) overlay.say('You have won a match!'); });

const showClaim = () => { $('claim').disabled = profile.shared.claimed === Math.floor(profile.now() / DAY); };
profile.follow(showClaim);
setInterval(showClaim, 60_000);
$('claim').onclick = action(async () => overlay.say(`You get ${(await profile.request({ type: 'Claim' })).json} gold.`));

$('challenge').user.value = query.get('challenge') ?? '';
$('challenge').onsubmit = action(async () => {
  const { json: name } = await profile.request({ type: 'Challenge', User: $('challenge').user.value.trim() });
  await openMatch(name);
});

$('me').value = client.user;
$('me').onfocus = () => $('me').select();
$('another').href = `?${new URLSearchParams({ new: '', challenge: client.user })}`;
$('to-matches').onclick = () => show('matches');
$('to-guild').onclick = action(async () => { if ($('to-guild').ariaCurrent !== 'true') await openGuild(); });
show('matches');
