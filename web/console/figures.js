// Numbers of the cluster or of one node, each with a chart of the last hour from the nodes' own samples.
import { get } from './api.js';
import { Chart } from './chart.js';
import { h, say, sayOrHide } from './dom.js';
import { pointsOf } from './plot.js';
import { bytes, count, few, message, ms, percent, rate, time, traffic, visible } from './text.js';

/** @typedef {import('./text.js').Amount} Amount */

const EVERY = 10_000; // milliseconds between requests, as between samples
const PER_NODE = 200; // or this for each node, in a large cluster

/** Each figure's series, title and format. @satisfies {Record<string, [string, string, (n: Amount) => string]>} */
const FIGURES = {
  players: ['people', 'players', count], members: ['players', 'members', count],
  rooms: ['rooms', 'rooms', count], connections: ['connections', 'connections', count],
  inputs: ['inputs_per_second', 'inputs/s', rate], errors: ['errors_per_second', 'game errors/s', rate],
  sent: ['sent_bytes_per_second', 'sent by rooms', traffic],
  late: ['lag_ms', 'lag p99', ms], unsaved: ['unsaved_seconds', 'unsaved for', time], code: ['code_percent', 'game code, of one core', percent],
  cpu: ['cpu_percent', 'cpu', percent], memory: ['memory_bytes', 'memory', bytes],
};

export class Figures {
  #figures;
  #note = h('p', { class: 'soft small', hidden: true });
  #due = 0;

  /** @param {HTMLElement} box @param {(keyof typeof FIGURES)[]} names @param {string} [node] or else the whole cluster */
  constructor(box, names, node = '') {
    this.node = node;
    this.#figures = names.map((name) => {
      const [series, title, write] = FIGURES[name], value = h('b', {}, '–'), chart = new Chart(write);
      const element = h('div', { class: 'figure', id: `${node && 'node-'}figure-${name}` },
        h('span', { class: 'soft small' }, !node && (name === 'cpu' || name === 'memory') ? `${title}, highest node` : title), value, chart.element);
      return { name, series, write, value, chart, element };
    });
    box.replaceChildren(h('div', { class: 'figures' }, ...this.#figures.map((f) => f.element)), this.#note);
  }

  /** Shows the current values, and updates the charts if they are due. @param {Record<keyof typeof FIGURES, Amount>} now */
  show(now) {
    for (const f of this.#figures) {
      say(f.value, f.write(now[f.name]));
      f.chart.setCurrent(now[f.name] || 0);
    }
    if (Date.now() < this.#due) return;
    this.#due = Date.now() + EVERY;
    this.#load().catch((err) => sayOrHide(this.#note, `The charts are not up to date: ${visible(message(err))}`));
  }

  async #load() {
    const a = await get('/v1/trends', { node: this.node });
    this.#due = Date.now() + Math.max(EVERY, PER_NODE * a.asked);
    const all = this.#figures.map((f) => pointsOf(a, a.series[f.series])), times = all.flat().map((p) => p.time);
    const until = Math.max(...times), range = { from: Math.min(...times, until - 60_000), until, gap: 1000 * a.step };
    this.#figures.forEach((f, i) => f.chart.show(all[i], range));
    /** @type {{node: string, why: string}[]} */
    const missing = a.missing;
    sayOrHide(this.#note, visible([
      all.flat().some((p) => p.partial) ? 'Dashed lines lack some nodes: a node loses its samples when it stops or crashes.' : '',
      missing.length ? `No samples from ${few(missing.map((m) => m.node.split('#')[0]))} (${missing[0].why}).` : '',
    ].filter(Boolean).join(' ')));
  }
}
