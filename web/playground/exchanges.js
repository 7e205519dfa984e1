// What a room does out of its players' sight: messages to and from other rooms, deferred responses and alarms.
import { h, say, visible } from './dom.js';

/** @typedef {import('./dev.js').RoomDetail} RoomDetail */

const MAX_LINES = 100;

/** @param {number} n @param {string} noun */
const count = (n, noun) => `${n} ${noun}${n === 1 ? '' : 's'}`;

/** @param {number} ms */
function countdown(ms) {
  const seconds = Math.max(0, Math.round(ms / 1000));
  return seconds < 120 ? `${seconds} s` : seconds < 7200 ? `${Math.round(seconds / 60)} min` : `${Math.round(seconds / 3600)} h`;
}

/** Describes what a room is waiting for. @param {RoomDetail} room */
function pending({ alarm, deferred, backlogs = [] }) {
  return [
    alarm ? `next alarm in ${countdown(Date.parse(alarm) - Date.now())}` : '',
    deferred ? `owes ${count(deferred, 'deferred response')}` : '',
    ...backlogs.filter((b) => b.pending + b.deferred > 0)
      .map((b) => `awaits ${count(b.pending + b.deferred, 'outcome')} from ${b.room}${b.pending > 0 && b.why ? ` (${b.why})` : ''}`),
  ].filter(Boolean).join(' · ');
}

export class Exchanges {
  #pending = h('p', { className: 'pending' });
  #lines = h('ol');
  element = h('div', { className: 'exchanges', hidden: true }, h('h3', { textContent: 'Other rooms and alarms' }), this.#pending, this.#lines);
  #instance = ''; // each numbers its steps from 1
  #last = 0;

  /** Adds the steps that are new since the last call. @param {RoomDetail} room */
  show(room) {
    const instance = `${room.room} ${room.epoch}`;
    if (instance !== this.#instance) {
      if (!this.#instance.startsWith(`${room.room} `)) this.#lines.replaceChildren();
      this.#instance = instance;
      this.#last = 0;
    }
    for (const { n, step, room: peer, type } of room.messages ?? []) {
      if (n <= this.#last) continue;
      if (n > this.#last + 1) this.#add('skipped', `${count(n - this.#last - 1, 'step')} of other messages`);
      this.#add(step, `${visible(type) || 'bytes'} ${step === 'received' ? '←' : '→'} ${peer}`);
      this.#last = n;
    }
    say(this.#pending, pending(room));
    this.element.hidden = !this.#pending.textContent && this.#lines.children.length === 0;
  }

  /** @param {string} step @param {string} text */
  #add(step, text) {
    const line = h('li', {}, h('b', { textContent: step }), h('code', { textContent: text }));
    line.dataset.step = step;
    this.#lines.prepend(line);
    if (this.#lines.children.length > MAX_LINES) this.#lines.lastElementChild?.remove();
  }
}
