// The gateways' connections by the game's version.
import { $, Rows, blank, cells } from './dom.js';
import { count, percent, visible } from './text.js';

const NONE = '(none)', TOOL = 'tool';

const rows = new Rows($('clients').tBodies[0], () => blank(3, [1, 2]), (row, /** @type {string[]} */ texts) => cells(row, ...texts));

/** @param {import('./nodes.js').Report[]} gateways */
export function showClients(gateways) {
  /** @type {Map<string, number>} */
  const counts = new Map();
  let total = 0;
  /** @param {string | undefined} version @param {number} n */
  const add = (version, n) => {
    if (version) counts.set(version, (counts.get(version) ?? 0) + n);
    total += n;
  };
  for (const { clients } of gateways) {
    for (const [version, n] of Object.entries(clients?.versions ?? {})) add(version, n);
    add(clients?.current, 0);
    add(clients?.minimum, 0);
  }
  /** @param {string} version */
  const label = (version) => {
    const roles = /** @type {const} */ (['current', 'minimum']).filter((role) => gateways.some((g) => g.clients?.[role] === version));
    return visible(version) + (roles.length > 0 ? ` (${roles.join(', ')})` : '');
  };
  $('clients-card').hidden = [...counts.keys()].every((version) => version === NONE || version === TOOL);
  const sorted = [...counts].sort((a, b) => b[1] - a[1]);
  rows.show(sorted.map(([version, n]) => [label(version), count(n), percent(Math.round(100 * n / (total || 1)))]), ([name]) => name);
}
