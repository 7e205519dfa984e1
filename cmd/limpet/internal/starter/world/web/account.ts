// Signing in and out. The player keeps the same ID, so the rooms need not know.
import type { LimpetError, Room } from './client/limpet.js';
import { client, overlay } from './connection.js';
import { $, once } from './hud.js';

type Joining = Promise<Room<'profile'>>;

const title = (provider: string) => provider[0].toUpperCase() + provider.slice(1);

const report = (err: LimpetError) => overlay.say(err.text || 'The server does not respond.');

const button = (textContent: string, act: () => Promise<unknown>) => Object.assign(document.createElement('button'), {
  textContent, onclick: once(() => act().catch(report)),
});

// The page shows one player. A banned one sees only the account, because it may share the device with another.
client.on('user', () => location.reload()); // after a sign-out, perhaps in another tab
client.on('closed', ({ reason }) => {
  if (reason !== 'banned') return;
  if (client.user) location.reload();
  else overlay.element.append($('account'));
});

/** Waits for a change of player. A client that has stopped, as after a ban, has no event that would reload the page. */
const become = (change: Promise<void>) => change.then(() => { if (client.state === 'closed') location.reload(); });

/** Gives a login to the player who is set aside. That helps somebody who has signed in on her new device first. */
async function moveLogin(provider: string, from: string, to: string) {
  if (confirm(`Move your ${title(provider)} login from ${from} to ${to}? Both players are kept, and you can move it back.`)) await become(client.moveLogin(provider));
}

/** Returns the names of this player and of another. A banned player cannot look them up. */
async function namesOf(joining: Joining, user: string) {
  const named = ({ name, rating }: { name: string; rating: number }) => `${name} (rating ${rating})`;
  const profile = await joining.catch(() => undefined);
  const other = await profile?.request({ type: 'Find', user }).catch(() => undefined);
  return [profile ? named(profile.shared.card) : 'this player', other ? named(other.json) : 'another one'];
}

async function removeLogin(joining: Joining, provider: string) {
  if (!confirm(`Remove your ${title(provider)} login? Without any login, this player stays only on the devices that have it now.`)) return;
  await client.removeLogin(provider);
  await showAccount(joining);
}

/** Shows the player's logins, and a button for each other provider. */
export async function showAccount(joining: Joining) {
  const account = await client.account().catch(() => undefined);
  if (!account) {
    if (client.state !== 'closed') setTimeout(() => showAccount(joining), 5000);
    return;
  }
  const { providers, logins, failure, setAside, otherPlayer, signInAt } = account, signedIn = logins.length > 0;
  if (failure) overlay.say(failure);

  const signOut = () => become(client.signOut());
  const linked = logins.map(({ provider }) => provider), others = providers.filter((provider) => !linked.includes(provider));
  $('account').hidden = !signedIn && !otherPlayer && others.length === 0;
  const invitation = signInAt ? 'You cannot sign in here. Your progress stays on this site.' : 'Keep your progress on any device. Sign in first where you have played.';
  $('logins').textContent = signedIn
    ? `Signed in with ${logins.map(({ provider, name }) => title(provider) + (name && ` (${name})`)).join(' and ')}.`
    : invitation;
  $('providers').replaceChildren(
    ...(signInAt // the page is in a frame
      ? [Object.assign(document.createElement('a'), { href: signInAt, target: '_blank', textContent: "Open the game's own site" })]
      : others.map((provider) => button(`${signedIn ? 'Add' : 'Sign in with'} ${title(provider)}`, () => client.signIn(provider)))),
    ...linked.map((provider) => button(`Remove ${title(provider)}`, () => removeLogin(joining, provider))),
    ...(signedIn ? [button('Sign out', signOut), button('Sign out everywhere', () => become(client.signOut({ everywhere: true })))] : []),
  );

  // The way to the other player is always there. It is open if she may have the progress.
  const other = $('other') as HTMLDetailsElement;
  other.hidden = true;
  if (!otherPlayer) return;
  const [own, its] = await namesOf(joining, otherPlayer);
  other.hidden = false;
  other.open = Boolean(setAside);
  $('missing').textContent = setAside ? 'Missing your progress?' : 'Another player';
  $('both').textContent = `Besides ${own}, this device has ${its}.`;
  $('ways').replaceChildren(
    button('Go back to it', signOut),
    ...linked.map((provider) => button(`Move my ${title(provider)} login to it`, () => moveLogin(provider, own, its))),
    ...(setAside ? [button('No, hide this', () => client.dismissSetAside().then(() => showAccount(joining)))] : []),
  );
}
