// The current state of all nodes and kinds, for the first page and the nodes' pages.
import { get, query } from './api.js';
import { servedBy } from './verdict.js';

/** @typedef {import('./nodes.js').Shown} Shown @typedef {import('./nodes.js').FleetNode} FleetNode @typedef {import('./verdict.js').Health} Health */

/** @typedef {import('./text.js').Amount} Amount */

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
let asked = 0; // rates restart after a pause, and so forget what is gone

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
    return { ...s, there, part: s.name.split('~')[1], fleet: n, cpu: n?.report?.usage?.cpu_percent ?? n?.cpu, build: n?.report?.build ?? n?.build,
      up: n?.report && n.report.up_ms / 1000, connections: n?.report?.connections, players: n?.report?.players ?? n?.report?.connections,
      draining: n?.draining || n?.drain?.state === 'draining', drain: n?.drain,
      rooms: r?.count ?? idle, members: r?.['sum(connected)'] ?? idle, late: r?.['p99(lateness)'], unsaved: r?.['max(unsaved)'],
      rate: r ? rates.of(`host ${n?.node}`, r['sum(inputs)'], now) : null,
      errors: n?.report?.errors == null ? null : rates.of(`errors ${n.node}`, n.report.errors, now) };
  });
}

/** Adds up the known values, or returns null if there are none. @param {Amount[]} list */
const sum = (list) => (list.some((n) => n != null) ? list.reduce((/** @type {number} */ all, n) => all + (n ?? 0), 0) : null);
/** @param {Amount[]} list */
const top = (list) => (list.some((n) => n != null) ? Math.max(...list.map((n) => n ?? 0)) : null);

/** Adds up what the nodes report for one kind, or for all. @param {Shown[]} nodes @param {string} [kind] */
function costOf(nodes, kind) {
  const all = nodes.flatMap((x) => x.fleet?.report?.costs ?? []).filter((c) => !kind || c.kind === kind).map((c) => c.cost);
  return { cpu: sum(all.map((c) => c.cpu_percent)), code: sum(all.map((c) => c.code_percent)), tick: top(all.map((c) => c.tick_ms)),
    state: sum(all.map((c) => c.state_bytes)), sent: sum(all.map((c) => c.sent_bytes_per_second)) };
}

/** The current values of the figures, combined as GET /v1/trends does. @param {Shown[]} nodes */
export function figuresOf(nodes) {
  const of = (/** @type {(x: Shown) => Amount} */ value, role = '') => nodes.filter((x) => !role || x.role === role).map(value), { code, sent } = costOf(nodes);
  return {
    players: sum(of((x) => x.players, 'gateway')), members: sum(of((x) => x.members, 'host')),
    rooms: sum(of((x) => x.rooms, 'host')), inputs: sum(of((x) => x.rate)), sent, code,
    errors: sum(of((x) => x.errors)),
    late: top(of((x) => x.late)), unsaved: top(of((x) => x.unsaved)), connections: sum(of((x) => x.connections, 'gateway')),
    cpu: top(of((x) => x.cpu)), memory: top(of((x) => x.fleet?.report?.usage?.memory_bytes)),
  };
}

/** Makes a condition that selects one host's rooms. @param {string} name */
export const onHost = (name) => `host = '${name.replace(/['"\\]/g, '')}'`;

/** @param {Health | undefined} health @param {string} [only] the node whose kinds count @returns {Promise<{nodes: Shown[], kinds: Record<string, any>[]}>} */
export async function survey(health, only = '') {
  const [fleet, answer, kinds] = await Promise.all([get('/v1/fleet'), query(`${BY} by host limit 1000`), query(`${BY} ${only && `where ${onHost(only)} `}by kind`)]);
  servedBy(fleet.self);
  const now = Date.now();
  if (now - asked > 30_000) rates = new Rates();
  asked = now;
  const nodes = join(health, fleet.nodes, answer, now), counted = nodes.filter((x) => !only || x.name === only);
  return { nodes, kinds: kinds.rows.map((k) => ({
    kind: k.kind, members: k['sum(connected)'], rooms: k.count, lateness: k['p99(lateness)'], unsaved: k['max(unsaved)'],
    rate: rates.of(`kind ${k.kind} ${only}`, k['sum(inputs)'], now), ...costOf(counted, k.kind),
  })) };
}
