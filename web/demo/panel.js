import { TEXTS } from './client/overlay.js';
import { nameOf } from './dev.js';
import { el } from './lobby.js';

const $ = (id) => document.getElementById(id);
const KEPT = 60;

/** The session at work: where it is, how far it is, and what broke. */
export class Panel {
  constructor(client) {
    this.client = client;
    this.events = []; // {at, kind, text, tone}, newest last
    this.room = null;
    $('session').open = matchMedia('(min-width: 900px) and (min-height: 640px)').matches;
  }

  watch(room, onEvent) {
    this.room = room;
    const say = (kind, text, tone) => { this.log(kind, text, tone); onEvent?.(kind, text, tone); };
    room.on('status', ({ status }) => {
      if (status === 'unstable') say('status', 'the connection is silent: trying another', 'bad');
      if (status === 'paused') say('status', 'the pool is paused until its players are back', '');
    });
    room.on('dropped', ({ why }) => say('dropped', `connection lost: ${why}`, 'bad'));
    room.on('resumed', ({ ms, gateway }) => say('resumed', `reconnected after ${ms} ms via ${nameOf(gateway)}`, 'good'));
    room.on('waiting', ({ forMs }) => { if (this.waiting !== room.epoch) { this.waiting = room.epoch; this.brokeAt = performance.now() - forMs; say('waiting', 'the pool is being restored', 'bad'); } });
    room.on('moved', ({ host }) => {
      const took = this.brokeAt ? ` in ${Math.round(performance.now() - this.brokeAt)} ms` : '';
      this.brokeAt = null;
      say('moved', `${nameOf(host)} took over the pool${took}`, 'good');
    });
    room.on('rewound', () => say('rewound', 'restored from the last save: your later moves are sent again', ''));
    room.on('gap', () => say('gap', 'messages were missed: full state follows', ''));
    room.on('skipped', ({ from, to }) => say('skipped', `inputs ${from} to ${to} were skipped`, 'bad'));
    room.on('failed', ({ n, text }) => say('failed', `input ${n} failed: ${text}`, 'bad'));
    room.on('store', ({ running }) => say('store', running ? 'checkpoints resumed' : 'store outage: checkpoints paused', running ? 'good' : 'bad'));
    room.on('left', ({ reason, text }) => say('left', text || reason, 'bad'));
  }

  log(kind, text, tone = '') {
    this.events.push({ at: Date.now(), kind, text, tone });
    if (this.events.length > KEPT) this.events.shift();
    const li = el('li');
    li.dataset.tone = tone;
    li.append(el('time', new Date().toTimeString().slice(0, 8)), el('span', text));
    $('log').prepend(li);
    while ($('log').children.length > KEPT) $('log').lastChild.remove();
  }

  update() {
    const { client, room } = this;
    if (!room) return;
    const state = room.status === 'live' ? 'joined' : client.state === 'waiting' ? 'waiting' : 'dropped';
    const rtt = client.rtt === null ? '–' : `${client.rtt.toFixed(client.rtt < 10 ? 1 : 0)} ms`;
    $('dot').dataset.state = state;
    $('session-line').textContent = state === 'joined' ? `Playing on ${nameOf(room.host)} · ping ${rtt}` : TEXTS[room.status] ?? '';
    if (!$('session').open) return;
    this.#facts([['sent', room.nextInput - 1], ['applied', room.applied], ['saved', room.storeRunning ? room.durable : `${room.durable} (paused)`]]);
  }

  #facts(rows) {
    const dl = $('facts');
    if (dl.children.length !== rows.length * 2) dl.replaceChildren(...rows.flatMap(([k]) => [el('dt', k), el('dd')]));
    rows.forEach(([, v], i) => {
      const dd = dl.children[i * 2 + 1], text = String(v);
      if (dd.textContent !== text) dd.textContent = dd.title = text;
    });
  }
}
