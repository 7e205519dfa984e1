import { el } from './lobby.js';
import { DASH_EVERY } from './step.js';

const $ = (id) => document.getElementById(id);
const SHOWN = 6;
const GAP = 8; // pixels between the toast and a limpet at the pool's edge

const TIDES = {
  out: 'Low tide: gather shells', rising: 'Tide coming in: find a rock',
  high: 'High tide: hold on!', falling: 'Tide going out',
};

/** What stands around the pool: tide, scores, dash, short messages. */
export class Hud {
  /** Cheap enough for a few times a second. */
  update({ tide, players, me }) {
    $('tide').dataset.phase = tide.phase;
    $('tide-text').textContent = `${TIDES[tide.phase]} · ${tide.left}`;
    $('tide-arc').style.strokeDasharray = `${100 * tide.left / tide.lasts} 100`;
    $('dash').style.setProperty('--ready', String(1 - (me?.cool ?? 0) / DASH_EVERY));
    this.#scores(players, me);
  }

  /** How many pixels of the pool may be covered, at its top and at its bottom. */
  get covered() {
    return { top: $('toast').offsetTop + $('toast').offsetHeight + GAP, bottom: $('game').offsetHeight - $('dash').offsetTop };
  }

  #scores(players, me) {
    const all = players.toSorted((a, b) => b.score - a.score || a.id - b.id);
    const shown = all.slice(0, SHOWN);
    if (me && !shown.includes(me)) shown.splice(SHOWN - 1, 1, me);
    const key = shown.map((p) => [p.id, p.name, p.score, p.away, p.hue].join()).join('|');
    if (key === this.key) return;
    this.key = key;
    $('scores').replaceChildren(...shown.map((p) => {
      const li = el('li', '', `${p.mine ? 'me' : ''} ${p.away ? 'away' : ''}`);
      const dot = el('i');
      dot.style.background = `hsl(${p.hue} 65% 58%)`;
      li.append(dot, el('span', p.name), el('b', String(p.score)));
      return li;
    }));
  }

  toast(text, tone = '') {
    const t = $('toast');
    t.textContent = text;
    t.className = `shown ${tone}`;
    clearTimeout(this.toasting);
    this.toasting = setTimeout(() => { t.className = tone; }, 2600);
  }
}
