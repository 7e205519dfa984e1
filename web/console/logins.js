// How a player signs in.
import { get, post } from './api.js';
import { act, ask } from './asking.js';
import { $, h, table } from './dom.js';
import { whyDenied } from './identity.js';
import { described } from './names.js';
import { applyRules, order } from './orders.js';
import { clock, some, visible } from './text.js';

/** @typedef {{provider: string, subject: string, name: string, since: string}} Login */

/** Shows a user's logins, if there are any. It is not polled, because it loads the account's room. @param {string} user */
export async function showLogins(user) {
  const card = $('player-logins'), here = location.hash;
  if (whyDenied('GET /v1/player/logins')) return;
  /** @type {{logins: Login[], sessions: number, failure?: string}} */
  const { logins, sessions, failure } = await get('/v1/player/logins', { user })
    .catch((err) => ({ logins: [], failure: err.status === 403 ? '' : `The logins are unknown: ${err.message}` }));
  if (location.hash !== here) return;
  card.hidden = !failure && logins.length === 0 && !sessions;
  card.replaceChildren(h('h2', {}, 'Logins'), ...(failure ? [h('p', { class: 'soft' }, failure)] : [
    table(['provider', 'name', 'ID at the provider', 'since'], logins.map((l) => [visible(l.provider), visible(l.name || '–'), visible(l.subject), clock(l.since)])),
    h('p', {}, `Signed in on ${some(sessions, 'device')}. `, order('Sign out everywhere', 'player/sign-out', '', () => signOut(user, logins.length > 0), 'bad')),
  ]));
  applyRules();
}

/** @param {string} user @param {boolean} hasLogin */
async function signOut(user, hasLogin) {
  const text = hasLogin ? 'The player keeps the account, and can sign in again.' : 'The player has no login, and so cannot sign in again.';
  const who = await described(user);
  const confirmed = await ask({ title: `Sign ${who} out on all devices?`, text, ok: 'Sign out', bad: true });
  if (confirmed && await act(`${who} is signed out`, () => post('/v1/player/sign-out', { user }))) await showLogins(user);
}
