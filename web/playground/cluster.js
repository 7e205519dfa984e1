// The cluster's processes, with the buttons that break them.
import { order, processes } from './dev.js';
import { $, button, h, say } from './dom.js';

/** @typedef {import('./dev.js').Process} Process */

const POLL_MS = 1000;

/** @type {Map<string, {element: HTMLElement, players: HTMLElement}>} */
const shown = new Map();

/** @param {Process} p */
function chip({ name, role }) {
  const players = h('span', { className: 'here' });
  const buttons = role === 'gateway' ? [button('Restart', 'Kill and restart this gateway: players reconnect', () => tell('restart-gateway', name))]
    : [button('Drain', 'Migrate its rooms to the other hosts, as before a deploy', () => tell('drain', name)),
      button('Kill', 'Simulate a crash: its rooms fail over to other hosts', () => tell('kill', name))];
  const element = h('li', {}, h('i', { className: 'dot' }), h('b', { textContent: name }), players, ...buttons);
  element.dataset.node = name;
  return { element, players };
}

/** @param {Parameters<typeof order>[0]} what @param {string} node */
async function tell(what, node) {
  if (what !== 'drain') for (const b of shown.get(node)?.element.querySelectorAll('button') ?? []) b.disabled = true; // until it is up again
  try {
    const { moved } = await order(what, node);
    say($('note'), moved === undefined ? '' : `${node}: ${moved} rooms migrated`);
  } catch (/** @type {any} */ err) {
    if (!(err instanceof TypeError)) say($('note'), err.message); // else the gateway that was to answer went down
  }
}

/**
 * Shows the processes, and for each of them the players whose room it runs.
 * @param {() => {host: string, user: {hue: number}}[]} players
 */
export async function watchCluster(players) {
  try {
    const all = await processes(), here = players();
    for (const p of all) {
      const one = shown.get(p.name) ?? chip(p);
      shown.set(p.name, one);
      one.element.dataset.state = p.state;
      for (const b of one.element.querySelectorAll('button')) b.disabled = p.state !== 'up';
      one.element.title = `${p.role}, ${p.state}, PID ${p.pid}`;
      const hues = here.filter((x) => x.host === p.name).map((x) => String(x.user.hue));
      if (one.players.children.length !== hues.length) one.players.replaceChildren(...hues.map(() => h('i', { className: 'dot' })));
      hues.forEach((hue, i) => /** @type {HTMLElement} */ (one.players.children[i]).style.setProperty('--hue', hue));
      if (!one.element.isConnected) $('nodes').append(one.element);
    }
    $('nodes').classList.remove('stale');
    $('console').href = `${all.find((p) => p.role === 'gateway')?.ops}/console/`;
    $('console').hidden = false;
  } catch { $('nodes').classList.add('stale'); }
  setTimeout(() => watchCluster(players), POLL_MS);
}
