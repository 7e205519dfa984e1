// Signing in and out. The player keeps the same ID, so the rooms need not know.
import type { Client, LimpetError } from './client/limpet.js';
import { $, flash, once } from './hud.js';

const title = (provider: string) => provider[0].toUpperCase() + provider.slice(1);

const report = (err: LimpetError) => flash(err.text || 'The server does not respond.', 6);

const button = (textContent: string, act: () => Promise<unknown>) => Object.assign(document.createElement('button'), {
  textContent, onclick: once(() => act().catch(report)),
});

export const confirmSwitch = (name: string) => confirm(`${name} already has a player in this game. Switch to it?

Your current player is kept. Under Account, you can then go back to it, or move your login to it.`);

/** Waits for a change of player. A client that has stopped, as after a ban, has no event that would reload the page. */
const become = (client: Client, change: Promise<void>) => change.then(() => { if (client.state === 'closed') location.reload(); });

/** Gives a login to the player who is set aside. That helps somebody who has signed in on her new device first. */
async function moveLogin(client: Client, provider: string) {
  if (confirm(`Give your ${title(provider)} login to your other player? Both players are kept.`)) await become(client, client.moveLogin(provider));
}

async function removeLogin(client: Client, provider: string) {
  if (!confirm(`Remove your ${title(provider)} login? Without any login, this player stays only on the devices that have it now.`)) return;
  await client.removeLogin(provider);
  await showAccount(client);
}

/** Shows the player's logins, and a button for each other provider. */
export async function showAccount(client: Client) {
  const account = await client.account().catch(() => undefined);
  if (!account) {
    if (client.state !== 'closed') setTimeout(() => showAccount(client), 5000);
    return;
  }
  const { providers, logins, failure, setAside, signInAt } = account, signedIn = logins.length > 0;
  if (failure) flash(failure, 10);

  const signOut = () => become(client, client.signOut());
  const linked = logins.map(({ provider }) => provider), others = providers.filter((provider) => !linked.includes(provider));
  $('account').hidden = !signedIn && !setAside && others.length === 0;
  const invitation = signInAt ? 'You cannot sign in here. Your progress stays on this site.' : 'Keep your progress on any device. Sign in first where you have played.';
  $('logins').textContent = signedIn
    ? `Signed in with ${logins.map(({ provider, name }) => title(provider) + (name && ` (${name})`)).join(' and ')}.`
    : invitation;
  $('providers').replaceChildren(
    ...(signInAt // the page is in a frame
      ? [Object.assign(document.createElement('a'), { href: signInAt, target: '_blank', textContent: "Open the game's own site" })]
      : others.map((provider) => button(`${signedIn ? 'Add' : 'Sign in with'} ${title(provider)}`, () => client.signIn(provider)))),
    ...linked.map((provider) => button(`Remove ${title(provider)}`, () => removeLogin(client, provider))),
    ...(signedIn ? [button('Sign out', signOut), button('Sign out everywhere', () => become(client, client.signOut({ everywhere: true })))] : []),
  );

  $('other').hidden = !setAside;
  $('ways').replaceChildren(
    button('Go back to it', signOut),
    ...linked.map((provider) => button(`Move my ${title(provider)} login to it`, () => moveLogin(client, provider))),
    button('No, hide this', () => client.dismissSetAside().then(() => showAccount(client))),
  );
}
