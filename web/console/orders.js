// Buttons that give orders. Those that the token's role does not allow, or that would do harm now, are off and say why.
import { toast } from './asking.js';
import { oneAtATime } from './common/buttons.js';
import { h, sayOrHide } from './dom.js';
import { whyDenied } from './identity.js';

/** @typedef {{action: string, node: string, why: string}} Forbidden node '': every node */

/** @type {Forbidden[]} */
let known = [];

/**
 * Makes a button for an order.
 * @param {string} text @param {string} action as the verdict names it @param {string} node that carries it out, or ''
 * @param {() => unknown} click the button waits for its promise @param {string} [look]
 */
export function order(text, action, node, click, look) {
  const button = h('button', { type: 'button', class: look, 'data-order': action, 'data-node': node }, text);
  button.addEventListener('click', oneAtATime(click));
  mark(button);
  return button;
}

/** @param {string} text */
const sentence = (text) => text.charAt(0).toUpperCase() + text.slice(1) + (/[.!?]$/.test(text) ? '' : '.');

/** The routes that are not named like their actions. @type {Record<string, string>} */
const ROUTES = { cancel: 'drain/cancel', 'remove-saved': 'saved/remove' };

/** @param {HTMLElement} button */
function mark(button) {
  const { order: action = '', node = '' } = button.dataset;
  const needs = action === 'drain' ? ['drain', 'move'] : [action]; // a host accepts a drain that can only wait
  const why = whyDenied(`POST /v1/${ROUTES[action] ?? action}`) || known.find((f) => needs.includes(f.action) && (f.node === '' || f.node === node))?.why;
  if (why) button.setAttribute('aria-disabled', 'true');
  else button.removeAttribute('aria-disabled');
  button.title = why ? sentence(why) : '';
}

/** Says below buttons why some are off. @param {HTMLElement} note in an element with data-orders */
function explain(note) {
  /** @type {Map<string, Set<string>>} */
  const reasons = new Map();
  for (const button of note.closest('[data-orders]')?.querySelectorAll('[aria-disabled]:not([hidden])') ?? []) {
    const { title, textContent } = /** @type {HTMLElement} */ (button);
    reasons.set(title, (reasons.get(title) ?? new Set()).add(textContent ?? ''));
  }
  sayOrHide(note, [...reasons].map(([why, what]) => `${[...what].join(', ')}: blocked. ${why}`).join('\n'));
}

/** Turns buttons off and on, also new ones. @param {Forbidden[]} [rules] */
export function applyRules(rules = known) {
  known = rules;
  for (const button of document.querySelectorAll('[data-order]')) mark(/** @type {HTMLElement} */ (button));
  for (const note of document.querySelectorAll('[data-why]')) explain(/** @type {HTMLElement} */ (note));
}

// A button that is off can be reached, by keys and by touch, and says why.
document.addEventListener('click', (e) => {
  const off = e.target instanceof Element ? e.target.closest('[aria-disabled]') : null;
  if (!off) return;
  e.stopPropagation();
  toast(`Blocked. ${/** @type {HTMLElement} */ (off).title}`);
}, true);
