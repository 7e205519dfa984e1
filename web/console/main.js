// The operators' page: asks its node for the verdict once a second, and for what else the open page shows.
import { Refused, get, token } from './api.js';
import { ask } from './asking.js';
import * as changes from './changes.js';
import { $, sayOrHide } from './dom.js';
import * as history from './history.js';
import { isModerator, refreshIdentity } from './identity.js';
import { installation } from './installation.js';
import * as node from './node.js';
import * as notices from './notices.js';
import * as now from './now.js';
import { applyRules } from './orders.js';
import { follow, opened } from './pages.js';
import * as players from './players.js';
import * as saved from './saved.js';
import * as tables from './tables.js';
import { clock, message } from './text.js';
import { showHealth, showModeration, showRefusal, showSilence } from './verdict.js';

const EVERY = 1000; // milliseconds, and five times that while nobody looks
const SILENT = 5000; // after that the page says that its node does not answer

/** @typedef {import('./verdict.js').Health} Health */
/** @type {Health | undefined} */
let health;

/** @type {Record<string, {refresh: (health: Health | undefined, question: Record<string, string>) => Promise<void>}>} */
const pages = { now, node, players, tables, changes, history, saved, notices };

/** Does something again and again, each time once the last has ended. Returns what does it at once. @param {() => Promise<void>} work */
function repeat(work) {
  let timer = 0, busy = false;
  const turn = async () => {
    clearTimeout(timer);
    if (busy) return;
    busy = true;
    await work();
    busy = false;
    timer = setTimeout(turn, document.hidden ? 5 * EVERY : EVERY);
  };
  document.addEventListener('visibilitychange', () => { if (!document.hidden) turn(); });
  return turn;
}

let silentSince = 0; // when the first question was sent that has no answer; 0: all have
let why = ''; // the last one failed

const judge = repeat(async () => {
  silentSince ||= Date.now();
  try {
    await refreshIdentity();
    health = isModerator() ? undefined : await get('/v1/health');
    silentSince = 0;
    why = '';
    if (health) showHealth(health);
    else showModeration();
    applyRules(health?.forbids);
  } catch (err) {
    why = message(err);
    if (!(err instanceof Refused)) return;
    silentSince = 0;
    showRefusal(err.status === 401 ? 'a token is required' : why);
    if (err.status === 401) await askToken();
  }
});
setInterval(() => { if (silentSince && Date.now() - silentSince > SILENT) showSilence(silentSince, why); }, EVERY);

let shownAt = Date.now();
const show = repeat(async () => {
  if (!document.body.dataset.role) await refreshIdentity(); // the role decides what a page asks for
  if (isModerator() && opened().name !== 'players') location.replace('#players');
  const { name, question } = opened();
  try {
    await pages[name].refresh(health, question);
    shownAt = Date.now();
    sayOrHide($('page-error'), '');
  } catch (err) {
    if (!(err instanceof Refused && err.status === 401)) sayOrHide($('page-error'), `Last updated at ${clock(shownAt)}: ${message(err)}`);
  }
});

let refused = false; // the operator has closed the dialog without a token

async function askToken() {
  if (refused || $('ask').open) return;
  const where = installation.served ? `the word after “destroy” in ${installation.token_file} on the server` : 'a token from this node\'s --ops-token-file';
  const wrong = token.get() ? 'That token is not valid. ' : '';
  const answer = await ask({ title: 'Sign in', text: `${wrong}Enter the token that you were given, or ${where}. It is stored only in this tab.`, fields: [{ label: 'token', secret: true }], ok: 'Sign in' });
  refused = answer === null;
  if (!answer) return;
  token.set(answer[0].trim());
}
$('token').addEventListener('click', () => {
  if (token.get()) {
    token.set('');
    location.reload(); // also clears what the token has revealed
    return;
  }
  refused = false;
  askToken().then(judge);
});

judge();
follow(() => { scrollTo(0, 0); show(); });
