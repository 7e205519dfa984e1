// A player's round-trip times and lag episodes.
import { Chart } from './chart.js';
import { $, h, renew, table } from './dom.js';
import { roomLink } from './events.js';
import { steps } from './plot.js';
import { clock, ms, time, visible } from './text.js';

/** @typedef {import('./events.js').Event} Event */

/** @type {Record<string, string>} */
const CAUSES = { connection: 'player\'s connection' };

const chart = new Chart(ms), none = h('p', { class: 'soft' }, 'Not measured in this period.');
$('player-trips').append(chart.element, none);

/** @param {Event} e @returns {[number, number]} */
const span = (e) => [Date.parse(e.time), Date.parse(e.time) + 1000 * (e.seconds ?? 0)];

/** @param {Event} e */
const details = ({ detail, text = '' }) => detail ?? text;

/**
 * @param {{events: Event[], last_round_trip?: Event}} player events are oldest first; the last round trip precedes them
 * @param {number} [current] the round trip now, if the period includes it
 */
export function showLag({ events, last_round_trip: before }, current) {
  const trips = [...(before ? [before] : []), ...events].filter((e) => e.what === 'round_trip').map((e) => ({ time: Date.parse(e.time), value: e.rtt_ms ?? 0 }));
  if (current) trips.push({ time: Math.max(Date.now(), ...trips.map((p) => p.time)), value: current });
  const lags = events.filter((e) => e.what === 'lag'), times = [...trips.map((p) => p.time), ...lags.flatMap(span)];
  chart.element.hidden = !trips.length;
  none.hidden = trips.length > 0;
  const until = Math.max(...times);
  chart.show(steps(trips), { from: Math.min(...times, until - 60_000), until, gap: Infinity }, lags.map(span));
  renew($('player-lag'), lags.length ? table(['began', 'cause', 'lasted', 'worst delay', 'room', 'details'], lags.reverse().map((e) => [
    clock(e.time), h('b', {}, CAUSES[e.cause ?? ''] ?? visible(e.cause ?? '')), `${time(e.seconds)}${e.ongoing ? ' so far' : ''}`, ms(e.worst_ms),
    e.room ? roomLink(e.room) : '–', h('div', { class: 'wrap' }, visible(details(e)))])) : h('p', { class: 'soft' }, 'None recorded in this period.'));
}
