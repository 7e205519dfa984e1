// One room: where it is, its members and numbers, and where it was.
import { get, post } from './api.js';
import { act, ask, toast } from './asking.js';
import { $, fact, h, renew, table } from './dom.js';
import { nodeLink, userLink } from './events.js';
import { editButton } from './editor.js';
import { command } from './installation.js';
import { described } from './names.js';
import { applyRules, order } from './orders.js';
import { showState } from './state.js';
import { bytes, clock, count, message, ms, percent, quoted, some, time, traffic, visible } from './text.js';

/**
 * What GET /v1/room says.
 * @typedef {{id: number, user: string, applied: number, durable: number, connected: boolean, away: number}} Member
 * @typedef {{room: string, host: string, epoch: number, incarnation: number, members: number, max: number, connected: number, open: boolean, labels?: Record<string, string>,
 *   age: number, saves: number, unsaved: number, inputs: number, ticks: number, skipped: number, lateness_ms: number, numbers?: Record<string, number>, roll: Member[],
 *   build?: string, waiting?: number, alarm?: string, outbox?: number, deferred?: number, backlogs?: Backlog[], failed_calls?: FailedCall[], cost?: import('./rooms.js').Cost}} Live
 * @typedef {{room: string, pending: number, deferred: number, stalled: number, why: string}} Backlog
 * @typedef {{id: number, method: string, name: string, since: string, failures: number, retry: string, outcome?: string}} FailedCall
 * @typedef {{host: string, epoch: number, began: string, how: string, age?: number, ended?: string, why?: string}} Activation
 * @typedef {{room: Live | null, broken?: import('./rooms.js').Broken, tenures: Activation[], hosts: {asked: number, answered: number}}} Answer
 */

const MOST_CALLS = 50; // failed ones in a room's description

let shown = '';
let members = 0; // of the room that is shown

/** @param {string} room */
export function open(room) {
  shown = room;
  $('room-name').textContent = visible(room);
  $('room-body').replaceChildren(h('p', { class: 'soft' }, 'Loading…'));
  $('room').showModal();
  refresh();
}

$('room').addEventListener('close', () => { shown = ''; });
setInterval(() => { if (shown && !$('ask').open) refresh(); }, 2000);

async function refresh() {
  const room = shown;
  showState(room);
  /** @type {HTMLElement[]} */
  let body;
  try {
    body = draw(await get('/v1/room', { room }));
  } catch (err) {
    body = [h('p', { class: 'soft' }, message(err))];
  }
  if (shown !== room || $('ask').open) return;
  const had = focusIn($('room-body'));
  renew($('room-body'), ...body);
  had?.($('room-body'));
  applyRules();
}

/** Remembers which button has the focus, and returns what gives it to the one in its place. @param {HTMLElement} box */
function focusIn(box) {
  const at = [...box.querySelectorAll('button')].findIndex((b) => b === document.activeElement);
  return at < 0 ? null : (/** @type {HTMLElement} */ now) => now.querySelectorAll('button')[at]?.focus();
}

/** @param {HTMLElement[]} buttons */
const orders = (...buttons) => h('div', {}, h('div', { class: 'buttons' }, ...buttons), h('p', { class: 'why', 'data-why': true, hidden: true }));

/** @param {Answer} answer */
function draw({ room: r, broken, tenures, hosts: asked }) {
  const parts = r ? live(r) : idle(broken);
  parts.push(h('h3', {}, 'Host history'), table(['host', 'epoch', 'from', 'how', 'until', 'reason'], tenures.map((t) => [
    t.host, String(t.epoch), clock(t.began), t.age ? `${t.how}, ${time(t.age)} old` : t.how, t.ended ? clock(t.ended) : 'now', t.why ?? ''])));
  if (asked.answered < asked.asked) parts.push(h('p', { class: 'soft small' }, `${asked.answered} of ${some(asked.asked, 'host')} responded`));
  return parts;
}

/** @param {Live} r @returns {HTMLElement[]} */
function live(r) {
  const host = r.host.split('#')[0];
  members = r.members;
  return [
    orders(order('Migrate', 'move', host, () => move(r)), editButton(r.room), order('Close room', 'close', host, () => close(r.room), 'bad')),
    h('div', { class: 'facts' },
      fact('host', nodeLink(host)), fact('build', r.build || '–'), fact('members', `${r.members} of ${r.max}`), fact('connected', r.connected), fact('open', r.open ? 'yes' : 'no'),
      fact('tick lag', ms(r.lateness_ms)), fact('unsaved for', time(r.unsaved)), fact('checkpoints', count(r.saves)), fact('instance age', time(r.age)),
      fact('inputs', count(r.inputs)), fact('ticks', count(r.ticks)), fact('skipped ticks', count(r.skipped)), fact('epoch', r.epoch), fact('incarnation', r.incarnation),
      ...costs(r), ...pending(r),
      ...Object.entries(r.numbers ?? {}).map(([k, v]) => fact(k, count(v))), ...Object.entries(r.labels ?? {}).map(([k, v]) => fact(k, v))),
    ...failedCalls(r, host),
    h('h3', {}, r.roll.length < r.members ? `Members (first ${r.roll.length} of ${r.members})` : 'Members'),
    table(['member', 'user', 'applied', 'durable', 'connection', ''], r.roll.map((m) => [
      String(m.id), m.user ? userLink(m.user) : '–', count(m.applied), count(m.durable),
      m.connected ? 'open' : `lost ${time(m.away)} ago`, order('Kick', 'kick', host, () => kick(r, m), 'bad')])),
    ...(r.backlogs?.length ? [h('h3', {}, 'Waiting for other rooms'), table(['room', 'pending', 'deferred', 'stalled', 'why'], r.backlogs.map((b) => [
      visible(b.room), count(b.pending), count(b.deferred), time(b.stalled), h('div', { class: 'wrap' }, visible(b.why))]))] : []),
  ];
}

/** Lists the calls that wait for a retry. @param {Live} r @param {string} host */
function failedCalls({ room, failed_calls: calls = [] }, host) {
  if (!calls.length) return [];
  /** @param {FailedCall} c */
  const discard = async (c) => {
    const sure = await ask({ title: `Discard this call of ${c.method}?`, ok: 'Discard', bad: true,
      text: `The room will never handle ${quoted(c.name)}, not even after you deploy a fix.` });
    if (sure && await act('The call was discarded', () => post('/v1/failed/discard', { room, call: c.id }))) refresh();
  };
  return [
    h('h3', {}, calls.length < MOST_CALLS ? 'Failed calls' : `Failed calls (oldest ${calls.length}; ${command('failed')} lists all)`),
    table(['method', 'for', 'since', 'failures', 'next retry', '', ''], calls.map((c) => [
      c.method, h('div', { class: 'wrap' }, visible(c.outcome ? `${c.name}, ${c.outcome}` : c.name)), clock(c.since), count(c.failures),
      c.retry ? clock(c.retry) : 'when you retry it',
      order('Retry now', 'failed/retry', host, () => act('The call is being retried', () => post('/v1/failed/retry', { room, call: c.id }))),
      order('Discard', 'failed/discard', host, () => discard(c), 'bad')]))];
}

/** A room that has just started has no cost. @param {Live} r */
const costs = ({ cost: c }) => (c ? [
  fact('cpu, of one core', percent(c.cpu_percent)), fact('in game code', percent(c.code_percent)), fact('time per tick', c.tick_ms ? ms(c.tick_ms) : '–'),
  fact('state size', c.state_bytes ? bytes(c.state_bytes) : '–'), fact('sent', traffic(c.sent_bytes_per_second))] : []);

/** What the room has yet to do. @param {Live} r */
const pending = (r) => [
  fact('events in mailbox', count(r.waiting)), ...(r.alarm ? [fact('next alarm', clock(r.alarm))] : []),
  ...(r.outbox ? [fact('messages in outbox', count(r.outbox))] : []), ...(r.deferred ? [fact('deferred responses', count(r.deferred))] : [])];

/** Shows a room that no host runs. @param {Answer['broken']} broken @returns {HTMLElement[]} */
function idle(broken) {
  members = 0;
  if (!broken) return [h('p', { class: 'soft' }, 'This room is not running. Unless it is closed, it starts when a player joins.')];
  return [
    h('p', {}, visible(`This room has been broken since ${clock(broken.since)} on ${broken.host}. ${broken.why}: ${broken.cause}`)),
    orders(order('Archive', 'set-aside', '', () => setAside(broken)), order('Close room', 'close', '', () => close(broken.room), 'bad')),
  ];
}

/** Asks for a reason and gives an order about a room. @param {string} done @param {string} path @param {object} what @param {Parameters<typeof ask>[0]} question */
async function orderWithReason(done, path, what, question) {
  const answer = await ask(question);
  if (answer && await act(done, () => post(path, { ...what, reason: answer[0] }))) refresh();
}

/** @param {Live} r */
async function move(r) {
  /** @type {import('./nodes.js').FleetNode[]} */
  const nodes = await get('/v1/status').then((a) => a.nodes, (err) => toast(message(err)));
  if (!nodes) return;
  const others = nodes.filter((n) => n.node !== r.host && !n.draining && n.kinds?.includes(r.room.split('/')[0])).map((n) => n.node.split('#')[0]);
  if (!others.length) {
    toast('No other host accepts rooms of this kind.');
    return;
  }
  const answer = await ask({ title: `Migrate ${r.room}`, text: 'Members see a short pause.', fields: [{ label: 'to host', choices: others.map((n) => [n, n]) }], ok: 'Migrate' });
  if (answer && await act(`${r.room} migrated to ${answer[0]}`, () => post('/v1/move', { room: r.room, to: answer[0] }, 50))) refresh();
}

/** @param {string} room */
const close = (room) => orderWithReason(`${room} is closed`, '/v1/close', { room }, {
  title: `Close ${room}?`, text: `${members ? `Its ${some(members, 'member')} will be notified, and its` : 'Its'} state will be deleted. If it is durable, you can undo this under Changes for 7 days.`, ok: 'Close room', bad: true,
  fields: [{ label: 'reason, shown to the players', value: 'closed by the operators' }],
});

/** @param {{room: string}} b */
const setAside = ({ room }) => orderWithReason(`${room} was archived`, '/v1/set-aside', { room }, {
  title: `Archive ${room}?`, text: 'Its saved state is kept under another name, and the room can start from scratch. You can unarchive it under Saved rooms.', ok: 'Archive',
  fields: [{ label: 'note to store with the archive' }],
});

/** @param {Live} r @param {Member} m */
async function kick(r, m) {
  const who = m.user ? await described(m.user) : `member ${m.id}`;
  return orderWithReason(`${who} was removed`, '/v1/kick', { room: r.room, member: m.id }, {
    title: `Kick ${who}?`, text: `The member loses their seat in ${r.room}.`, ok: 'Kick', bad: true,
    fields: [{ label: 'reason, shown to the player', value: 'removed by the operators', most: 256 }],
  });
}
