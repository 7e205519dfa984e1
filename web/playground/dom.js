// Makes elements. Nothing here takes HTML: text stays text.
import { parseJSON } from './client/json.js';
import { oneAtATime } from './common/buttons.js';

/** @param {string} id @returns {any} */
export const $ = (id) => document.getElementById(id);

/**
 * Makes an element with the properties and children given.
 * @template {keyof HTMLElementTagNameMap} T
 * @param {T} tag @param {Record<string, any>} [set] @param {(Node | string)[]} children @returns {HTMLElementTagNameMap[T]}
 */
export function h(tag, set = {}, ...children) {
  const element = document.createElement(tag);
  Object.assign(element, set).append(...children);
  return element;
}

/** @param {string} label @param {string} title @param {() => unknown} onclick the button waits for its promise */
export const button = (label, title, onclick) => h('button', { type: 'button', textContent: label, title, onclick: oneAtATime(onclick) });

/** Lets each tap of a double tap count. @param {HTMLButtonElement} button */
export function repeating(button) {
  button.dataset.repeats = '';
  return button;
}

/** Sets text only if it changed, so that a selection stays. @param {Element} element @param {string} text */
export function say(element, text) { if (element.textContent !== text) element.textContent = text; }

/** Writes out what can't be seen, such as marks that turn text around. @param {string} text */
export const visible = (text) => text.replace(/[^\P{C}\n]/gu, (c) => `\\u{${c.codePointAt(0)?.toString(16)}}`);

/** @param {number} ms */
export const duration = (ms) => (ms < 9.95 ? `${ms.toFixed(1)} ms` : ms < 1000 ? `${Math.round(ms)} ms` : `${(ms / 1000).toFixed(1)} s`);

/** Reads JSON without rounding integers, and returns undefined for other text. @param {string} text @returns {any} */
export function parsed(text) {
  try { return parseJSON(text); } catch { return undefined; }
}

/** Keeps values for the page in this tab, or as long as the browser does. Goes on without if there is no storage. */
export const memory = {
  /** @param {string} key @param {Storage} [storage] */
  get(key, storage = sessionStorage) {
    try { return parsed(storage.getItem(`playground:${key}`) ?? ''); } catch { return undefined; }
  },
  /** @param {string} key @param {any} value @param {Storage} [storage] */
  set(key, value, storage = sessionStorage) {
    try { storage.setItem(`playground:${key}`, JSON.stringify(value)); } catch { /* full, or not allowed */ }
  },
};
