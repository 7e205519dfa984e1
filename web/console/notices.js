// The page from which players are told something, and from which games end for maintenance.
import { get, post } from './api.js';
import { act, ask } from './asking.js';
import { $, h, limitBytes, renew, say, table } from './dom.js';
import { applyRules, order } from './orders.js';
import { clock, some, visible } from './text.js';

/** @typedef {{kind: string, message: string, by?: string, since: string, until?: string}} Maintenance kind '': all; until: when players are told to come back */

const form = /** @type {HTMLFormElement} */ ($('notice-form'));
const send = order('Send notice', 'notice', '', () => form.reportValidity() && tell(), 'strong');
form.addEventListener('submit', (e) => { e.preventDefault(); send.click(); }); // which may be off
limitBytes(form.text, 500);
$('notice-orders').append(send);
$('maintenance-orders').append(order('Start maintenance', 'maintenance', '', begin, 'bad'));

async function tell() {
  const to = form.to.value.trim(), text = form.text.value.trim();
  const whom = to.includes('/') ? `the players in ${to}` : to ? `all players of ${to}` : 'all players';
  if (!await ask({ title: `Send to ${whom}?`, text: visible(text), ok: 'Send notice' })) return;
  await act('', async () => {
    const { heard } = await post('/v1/notice', { text, ...(to.includes('/') ? { room: to } : to ? { kind: to } : {}) });
    return `Notice sent to ${some(heard, 'player')}`;
  });
}

/** Shows whether there is maintenance, and who still plays. */
export async function refresh() {
  const a = await get('/v1/maintenance');
  /** @type {Maintenance[]} */
  const list = a.maintenance;
  say($('maintenance-state'), list.length ? `Maintenance: ${some(a.players, 'member')} still in ${some(a.rooms, 'room')}.` : 'Off: new games can start.');
  renew($('maintenance-list'), list.length ? table(['kind', '', 'message', 'since', 'announced end', 'by'], list.map((m) => [
    m.kind || 'all kinds', order('End', 'maintenance', '', () => end(m.kind)), h('div', { class: 'wrap' }, visible(m.message)), clock(m.since), m.until ? clock(m.until) : 'none', visible(m.by ?? '–')])) : '');
  applyRules();
}

async function begin() {
  const answer = await ask({ title: 'Start maintenance?', text: 'New games are rejected until you end maintenance. Running games continue.', ok: 'Start', bad: true, fields: [
    { label: 'kind (empty for all)' }, { label: 'message for rejected players', value: 'We are working on the servers. Come back soon.', most: 200 },
    { label: 'announced end', choices: [['0', 'none'], ['900', 'in 15 minutes'], ['3600', 'in an hour'], ['14400', 'in 4 hours']] }] });
  if (!answer) return;
  const [kind, text, seconds] = answer;
  if (await act('Maintenance started', () => post('/v1/maintenance', { on: true, kind: kind.trim(), message: text, ...(Number(seconds) ? { for: Number(seconds) } : {}) }))) refresh();
}

/** @param {string} kind */
async function end(kind) {
  if (await ask({ title: 'End maintenance?', text: 'New games can start again.', ok: 'End' }) && await act('Maintenance ended', () => post('/v1/maintenance', { on: false, kind }))) refresh();
}
