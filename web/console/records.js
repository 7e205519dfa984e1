// Lists of deploys, edits and backups.
import { h, renew } from './dom.js';
import { command } from './installation.js';
import { clock, count, visible } from './text.js';

const FIRST = 5, MORE = 50; // items that a list shows at first, and adds on request

/** Makes a command line, which one click selects. @param {string} words */
export const typed = (words) => h('code', { class: 'command' }, visible(command(words)));

/** @param {string} time @param {import('./dom.js').Child[]} lines @param {import('./dom.js').Child[]} buttons */
export const item = (time, lines, ...buttons) => h('li', {},
  h('time', { datetime: time }, clock(time)), h('div', {}, ...lines), h('div', { class: 'buttons' }, ...buttons));

/**
 * Shows the first items, and a button for more, which takes effect at the next call.
 * @template T @param {HTMLElement} list @param {T[]} items @param {(item: T) => HTMLElement} make @param {string} none
 */
export function showItems(list, items, make, none) {
  const most = Number(list.dataset.most ?? FIRST), rows = items.slice(0, most).map(make);
  if (items.length > most) {
    const more = h('button', { type: 'button', class: 'link' }, `${count(items.length - most)} earlier`);
    more.addEventListener('click', () => { list.dataset.most = String(most + MORE); });
    rows.push(h('li', {}, more));
  }
  renew(list, ...(rows.length ? rows : [h('li', { class: 'soft' }, none)]));
}
