// Makes and updates elements. Nothing here takes HTML: text stays text.
import { visible } from './text.js';

/** The page's element with that id, which is there. @param {string} id @returns {any} */
export const $ = (id) => document.getElementById(id);

/** @typedef {Node | string | null | undefined} Child */
/** @typedef {Record<string, string | number | boolean | null | undefined>} Attributes */

/** @param {Element} element @param {Attributes} attributes @param {Child[]} children */
function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (value === true) element.setAttribute(name, '');
    else if (value !== false && value != null) element.setAttribute(name, String(value));
  }
  element.append(...children.filter((c) => c != null));
}

/**
 * Makes an element.
 * @template {keyof HTMLElementTagNameMap} T
 * @param {T} tag @param {Attributes} [attributes] @param {Child[]} children @returns {HTMLElementTagNameMap[T]}
 */
export function h(tag, attributes = {}, ...children) {
  const element = document.createElement(tag);
  fill(element, attributes, children);
  return element;
}

/** Makes an element of a drawing. @param {string} tag @param {Attributes} attributes @param {Child[]} children */
export function svg(tag, attributes, ...children) {
  const element = document.createElementNS('http://www.w3.org/2000/svg', tag);
  fill(element, attributes, children);
  return element;
}

/**
 * Makes a field invalid while its text exceeds a limit of the server, which counts bytes.
 * @template {HTMLInputElement | HTMLTextAreaElement} F @param {F} field @param {number} most
 */
export function limitBytes(field, most) {
  field.addEventListener('input', () => {
    const bytes = new TextEncoder().encode(field.value).length, fitting = Math.floor(field.value.length * most / bytes);
    field.setCustomValidity(bytes > most ? `This is too long. About ${fitting} of these characters fit.` : '');
  });
  return field;
}

/** Sets text only if it changed, so that a selection stays. @param {Element} element @param {string} text */
export function say(element, text) { if (element.textContent !== text) element.textContent = text; }

/** Says something, or hides the element where there is nothing to say. @param {HTMLElement} element @param {string | undefined} text */
export function sayOrHide(element, text) {
  say(element, text ?? '');
  element.hidden = !text;
}

/**
 * Gives an element, which is drawn again and again, new children. Those that say what the old ones did stay, and so do all
 * while somebody presses one: a click in progress hits what it was meant for.
 * @param {Element} element @param {(Element | '')[]} children
 */
export function renew(element, ...children) {
  if (element.matches(':active')) return;
  const now = children.filter((c) => c !== '');
  now.forEach((child, i) => {
    const old = element.childNodes[i];
    if (!old) element.append(child);
    else if (!old.isEqualNode(child)) old.replaceWith(child);
  });
  while (element.childNodes.length > now.length) element.lastChild?.remove();
}

/**
 * Keeps one element for each item, and updates it in place, so that a click in progress still hits it.
 * @template Item
 */
export class Rows {
  /** @type {Map<string, HTMLElement>} */
  #rows = new Map();

  /** @param {HTMLElement} body @param {(item: Item) => HTMLElement} make @param {(row: any, item: Item) => void} update */
  constructor(body, make, update) { this.body = body; this.make = make; this.update = update; }

  /** @param {Item[]} items @param {(item: Item) => string} keyOf */
  show(items, keyOf) {
    const old = this.#rows;
    this.#rows = new Map();
    items.forEach((item, at) => {
      const key = keyOf(item), row = old.get(key) ?? this.make(item);
      old.delete(key);
      this.#rows.set(key, row);
      this.update(row, item);
      if (this.body.children[at] !== row) this.body.insertBefore(row, this.body.children[at] ?? null);
    });
    for (const row of old.values()) row.remove();
  }
}

/** Makes a table's row of empty cells. @param {number} n @param {number[]} [numbers] cells that hold numbers */
export const blank = (n, numbers = []) => h('tr', {}, ...Array.from({ length: n }, (_, i) => h('td', { class: numbers.includes(i) ? 'num' : null })));

/** @param {HTMLTableRowElement} row @param {string[]} texts */
export const cells = (row, ...texts) => texts.forEach((text, i) => say(row.cells[i], text));

/** Makes a labeled value. @param {string} name @param {string | number | Node} value */
export const fact = (name, value) => h('div', { class: 'fact' }, visible(name), h('b', {}, value instanceof Node ? value : visible(String(value))));

/** Makes a table that scrolls by itself where it is too wide. @param {string[]} heads @param {Child[][]} rows */
export const table = (heads, rows) => h('div', { class: 'scroll', tabindex: 0 }, h('table', {},
  h('thead', {}, h('tr', {}, ...heads.map((text) => h('th', { scope: 'col' }, text || h('span', { class: 'hidden' }, 'actions'))))),
  h('tbody', {}, ...rows.map((row) => h('tr', {}, ...row.map((cell) => h('td', {}, cell)))))));
