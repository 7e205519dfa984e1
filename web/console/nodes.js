// Hosts and gateways, with a status word each and the orders for them.
import { post } from './api.js';
import { act, ask } from './asking.js';
import { showClients } from './clients.js';
import { $, Rows, blank, h, say } from './dom.js';
import { nodeLink } from './events.js';
import { order } from './orders.js';
import { bytes, count, ms, percent, rate, some, time, visible } from './text.js';

/**
 * What GET /v1/fleet says of a node.
 * @typedef {{state: string, total: number, left: number, rate: number, eta: number, waits?: string, blockers?: {room: string, error: string}[]}} Drain
 * @typedef {{memory_bytes: number, memory_limit_bytes: number, cpu_percent: number, cores: number}} Usage
 * @typedef {{kind: string, state: string, node?: string, memory_bytes: number, deaths: number, last_death?: string}} Isolated
 * @typedef {{build: string, up_ms: number, sees: number, connections: number, players?: number, broken?: import('./rooms.js').Broken[], isolated?: Isolated[],
 *   clients?: {current?: string, minimum?: string, versions: Record<string, number>},
 *   build_since?: string, previous_build?: string, commit?: string, usage?: Usage, errors?: number, costs?: {kind: string, cost: import('./rooms.js').Cost}[]}} Report
 * @typedef {{node: string, name: string, role: string, build: string, ops: string, link: string, gossip: string, cpu: number, memory: number, rooms: number, members: number,
 *   kinds?: string[], labels?: Record<string, string>, draining?: boolean, report?: Report, drain?: Drain, error?: string}} FleetNode
 * @typedef {import('./text.js').Amount} Amount
 *
 * What the page shows of a node. part: the kind of an isolated kind's process, HOST~KIND
 * @typedef {{name: string, role: string, status: string, severity: string, cpu?: number, build?: string, up?: number, connections?: number, fleet?: FleetNode,
 *   part?: string, there?: boolean, draining?: boolean, drain?: Drain, rooms?: Amount, players?: Amount, members?: Amount, rate?: Amount, errors?: Amount, late?: Amount, unsaved?: Amount}} Shown
 */

const WHAT = {
  drain: { text: 'Drain', path: '/v1/drain', means: 'The host stops accepting rooms, and its live rooms migrate to other hosts.', done: 'is draining' },
  cancel: { text: 'Cancel drain', path: '/v1/drain/cancel', means: 'The host accepts rooms again.', done: 'is back in service' },
  restart: { text: 'Restart', path: '/v1/restart', means: 'Its rooms pause briefly. Players stay connected.', done: 'is restarting' },
};

const GATEWAY_RESTARTS = 'Players stay connected, except where the gateway terminates TLS: those reconnect automatically.';

/** @param {keyof typeof WHAT} name @param {Shown} x */
function button(name, { name: node, role }) {
  const { text, path, done } = WHAT[name], means = role === 'host' ? WHAT[name].means : GATEWAY_RESTARTS;
  return order(text, name, node, async () => {
    if (await ask({ title: `${text}: ${node}?`, text: means, ok: text })) await act(`${node} ${done}`, () => post(path, { host: node }));
  });
}

/** Makes the buttons for a node. @param {Shown} x */
export const buttons = (x) => (x.part ? [] : x.role === 'host' ? [button('drain', x), button('cancel', x), button('restart', x)] : [button('restart', x)]);

/** Shows the buttons that apply to the node's state. @param {HTMLElement} box @param {Shown} x */
export function showButtons(box, x) {
  for (const b of /** @type {NodeListOf<HTMLElement>} */ (box.querySelectorAll('[data-order]'))) b.hidden = !x.there || (b.dataset.order === 'cancel') !== Boolean(x.draining);
}

/** @param {HTMLElement} status @param {Shown} x */
export function showStatus(status, x) {
  say(status, x.status);
  status.dataset.severity = x.status === 'ok' ? '' : x.severity;
}

/** Of a node that has not reported, gossip has only the percentage of its limit. @param {FleetNode | undefined} n */
const memoryOf = (n) => (n?.report?.usage ? bytes(n.report.usage.memory_bytes) + (n.memory ? ` (${n.memory} %)` : '') : percent(n?.memory));

/** @param {Shown} x @param {number} numbers of columns between the status and the build */
function makeRow(x, numbers) {
  const row = blank(numbers + 4, Array.from({ length: numbers }, (_, i) => i + 2)), link = nodeLink(x.name);
  if (x.part) {
    Object.assign(link, { textContent: x.part, title: `child process of ${x.name.split('~')[0]} for kind ${x.part}; drains and restarts with its host` });
    link.classList.add('part');
  }
  row.cells[0].append(link);
  row.cells[1].append(h('span', { class: 'status' }), h('div', { class: 'drain', hidden: true }, h('progress', { max: 1, value: 0, 'aria-label': 'rooms migrated' }), h('span')));
  row.cells[numbers + 2].className = 'build';
  row.cells[numbers + 3].className = 'actions';
  row.cells[numbers + 3].append(...buttons(x));
  return row;
}

/** @param {HTMLTableRowElement} row @param {Shown} x @param {string[]} own the texts that depend on the role */
function showRow(row, x, ...own) {
  showStatus(/** @type {HTMLElement} */ (row.querySelector('.status')), x);
  [...own, percent(x.cpu), memoryOf(x.fleet), visible(x.build ?? '–')].forEach((text, i) => say(row.cells[i + 2], text));
  showDrain(/** @type {HTMLElement} */ (row.querySelector('.drain')), x);
  showButtons(row, x);
}

/** @param {HTMLElement} box @param {Shown} x */
export function showDrain(box, x) {
  const d = x.draining && x.drain?.total ? x.drain : undefined;
  box.hidden = !d;
  if (!d) return;
  const [progress, text] = /** @type {[HTMLProgressElement, HTMLElement]} */ (/** @type {unknown} */ (box.children));
  progress.value = (d.total - d.left) / d.total;
  const waits = d.waits || (d.blockers?.length ? `waiting for ${visible(`${d.blockers[0].room}: ${d.blockers[0].error}`)}` : '');
  say(text, [`${d.left} of ${some(d.total, 'room')} left`, d.eta >= 0 && d.left ? `ETA ${time(d.eta)}` : '', d.left ? waits : ''].filter(Boolean).join('; '));
}

const hostRows = new Rows($('hosts').tBodies[0], (/** @type {Shown} */ x) => makeRow(x, 7),
  (row, x) => showRow(row, x, count(x.members), count(x.rooms), rate(x.rate), ms(x.late), time(x.unsaved)));
const gatewayRows = new Rows($('gateways').tBodies[0], (/** @type {Shown} */ x) => makeRow(x, 4),
  (row, x) => showRow(row, x, count(x.connections), time(x.up)));

/** Counts nodes, and their builds if they differ. @param {Shown[]} nodes @param {string} noun */
function title(nodes, noun) {
  const builds = new Set(nodes.map((x) => x.build).filter(Boolean)).size;
  return some(nodes.filter((x) => !x.part).length, noun) + (builds > 1 ? `, ${builds} builds` : '');
}

/** @param {Shown[]} hosts @param {Shown[]} gateways */
export function showNodes(hosts, gateways) {
  hostRows.show(hosts, (x) => x.name);
  gatewayRows.show(gateways, (x) => x.name);
  showClients(gateways.flatMap((x) => x.fleet?.report ?? []));
  say($('hosts-title'), title(hosts, 'host'));
  say($('gateways-title'), title(gateways, 'gateway'));
}
