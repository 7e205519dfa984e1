import { oneAtATime } from './common/buttons.js';
import { el } from './lobby.js';

const $ = (id) => document.getElementById(id);
const POLL_MS = 1_000;
const RECOVERY_MS = 15_000; // after that the player may break something else

/** A process is NAME#BOOT; people know it by the name. */
export const nameOf = (node) => node.split('#')[0];

/** Resolves at a room's next event of a name, or when it is left. */
function recovery(room, event) {
  return new Promise((resolve) => {
    const end = () => { clearTimeout(timer); for (const stop of stops) stop(); resolve(); };
    const timer = setTimeout(end, RECOVERY_MS), stops = [room.on(event, end), room.on('left', end)];
  });
}

/**
 * In dev mode the cluster can be broken from here, for real. Elsewhere
 * /dev/status does not answer 200 and nothing of this shows.
 */
export class Dev {
  constructor({ client, room, said }) {
    this.client = client;
    this.room = room; // returns the room played in, or null
    this.said = said;
    this.nodes = [];
    const buttons = $('breaks').querySelectorAll('button');
    const breaks = oneAtATime((what) => this.break(what), buttons);
    for (const button of buttons) button.addEventListener('click', () => breaks(button.dataset.break));
    this.#find();
  }

  get on() { return 'dev' in document.body.dataset; }

  /** Breaks something, and returns when the player has got over it. */
  async break(what) {
    const room = this.room();
    if (!room) return;
    const recovered = recovery(room, what === 'host' ? 'moved' : 'resumed');
    if (what === 'drop') {
      this.said('you dropped your connection');
      this.client.drop();
    } else {
      const [path, body, text] = what === 'host'
        ? ['/dev/kill', { node: room.host }, `you crashed ${nameOf(room.host)}`] : ['/dev/restart-gateway', {}, 'you restarted the gateway'];
      this.said(text);
      const answer = await fetch(path, { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) })
        .catch(() => null); // the gateway that was to answer may be what went down
      if (answer && !answer.ok) {
        this.said(`that did not work: ${(await answer.json().catch(() => ({}))).error ?? answer.status}`);
        return;
      }
    }
    await recovered;
  }

  async #find() {
    const status = await this.#status();
    if (!status) return;
    document.body.dataset.dev = '';
    $('session-more').textContent = 'Break it';
    this.#draw(status.nodes);
    setInterval(async () => {
      const s = await this.#status();
      $('nodes').classList.toggle('stale', !s);
      if (s) this.#draw(s.nodes);
    }, POLL_MS);
  }

  async #status() {
    try {
      const answer = await fetch('/dev/status', { cache: 'no-store' });
      const s = answer.ok ? await answer.json() : null;
      return s?.dev ? s : null;
    } catch { return null; }
  }

  #draw(nodes = []) {
    this.nodes = nodes;
    const here = nameOf(this.room()?.host ?? '');
    $('nodes').replaceChildren(...nodes.map((n) => {
      const li = el('li', n.name);
      li.title = `${n.role}, ${n.state}, PID ${n.pid}`;
      if (n.state === 'up') li.dataset.up = '';
      if (n.name === here) li.dataset.here = '';
      return li;
    }));
  }
}
