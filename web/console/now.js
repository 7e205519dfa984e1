// The first page: how the cluster is now.
import { get, query } from './api.js';
import { showFigures } from './figures.js';
import { showNodes } from './nodes.js';
import { applyRules } from './orders.js';
import { know } from './room.js';
import { search, showBroken, showKinds } from './rooms.js';
import { servedBy } from './verdict.js';

/** @typedef {import('./nodes.js').Shown} Shown @typedef {import('./nodes.js').FleetNode} FleetNode @typedef {import('./verdict.js').Health} Health */

const BY = 'count, sum(members), sum(connected), sum(inputs), p99(lateness), max(unsaved)';

/** Computes rates from counters that start at 0 with each process. */
class Rates {
  /** @type {Map<string, {total: number, now: number}>} */
  #last = new Map();

  /** @param {string} key @param {number} total @param {number} now in milliseconds */
  of(key, total, now) {
    const was = this.#last.get(key);
    this.#last.set(key, { total, now });
    return was && now > was.now && total >= was.total ? 1000 * (total - was.total) / (now - was.now) : null;
  }
}
let rates = new Rates();
let asked = 0; // rates begin anew after a pause, and so forget what is gone

/** The status word of each node, and how bad that is. @param {Health | undefined} health */
const statuses = (health) => (health?.nodes ?? []).map(({ node, name, role, status }) => ({
  node, name, role, status, severity: health?.problems.find((p) => p.nodes.includes(name))?.severity ?? '', // the worst comes first
}));

const byText = (/** @type {string} */ a, /** @type {string} */ b) => (a < b ? -1 : a > b ? 1 : 0);

/**
 * Joins what the verdict, gossip, nodes and rooms tell of each node.
 * @param {Health | undefined} health @param {FleetNode[]} fleet @param {Awaited<ReturnType<typeof query>>} answer rooms by host @param {number} now
 */
function join(health, fleet, { rows: rooms, hosts: { missing } }, now) {
  /** @type {Map<string, ReturnType<typeof statuses>[0]>} */
  const known = new Map();
  for (const s of statuses(health)) if (!known.has(s.name) || fleet.some((n) => n.node === s.node)) known.set(s.name, s); // not one that is gone, where another has its name
  for (const { name, role } of fleet) if (!known.has(name)) known.set(name, { node: '', name, role, status: '…', severity: '' });
  return [...known.values()].sort((a, b) => byText(a.name, b.name)).map((s) => {
    const n = fleet.find((f) => f.name === s.name), r = rooms.find((q) => q.host === s.name);
    const there = Boolean(n) && !n?.error, idle = there && !missing.some((m) => m.host.split('#')[0] === s.name) ? 0 : null;
    return { ...s, there, part: s.name.split('~')[1], cpu: n?.cpu, build: n?.build, up: n?.report && n.report.up_ms / 1000, connections: n?.report?.connections,
      draining: n?.draining || n?.drain?.state === 'draining', drain: n?.drain,
      rooms: r?.count ?? idle, players: r?.['sum(connected)'] ?? idle, late: r?.['p99(lateness)'], unsaved: r?.['max(unsaved)'],
      rate: r ? rates.of(`host ${n?.node}`, r['sum(inputs)'], now) : null };
  });
}

/** @param {any[]} list @param {string} key */
const sum = (list, key) => (list.some((x) => x[key] != null) ? list.reduce((n, x) => n + (x[key] ?? 0), 0) : null);
/** @param {any[]} list @param {string} key */
const top = (list, key) => list.reduce((n, x) => Math.max(n, x[key] ?? 0), 0);

/** @param {Health | undefined} health */
export async function refresh(health) {
  const [fleet, answer, kinds] = await Promise.all([get('/v1/fleet'), query(`${BY} by host limit 1000`), query(`${BY} by kind`), search()]);
  servedBy(fleet.self);
  const now = Date.now();
  if (now - asked > 30_000) rates = new Rates();
  asked = now;
  const nodes = join(health, fleet.nodes, answer, now), hosts = nodes.filter((n) => n.role === 'host');
  showNodes(hosts, nodes.filter((n) => n.role === 'gateway'));
  showFigures({ players: sum(hosts, 'players'), rooms: sum(hosts, 'rooms'), inputs: sum(hosts, 'rate'), late: top(hosts, 'late'), unsaved: top(hosts, 'unsaved') });
  showKinds(kinds.rows.map((k) => ({ ...k, rate: rates.of(`kind ${k.kind}`, k['sum(inputs)'], now) })));
  showBroken(fleet.nodes.flatMap((/** @type {FleetNode} */ n) => n.report?.broken ?? []));
  know(hosts.filter((x) => x.there && !x.draining).map((x) => x.name));
  applyRules();
}
