// Dialogs and short messages for the operator.
import { Refused } from './api.js';
import { $, h, limitBytes, sayOrHide } from './dom.js';
import { installation } from './installation.js';
import { message } from './text.js';

for (const d of document.querySelectorAll('dialog')) d.querySelector('[data-close]')?.addEventListener('click', () => d.close());

/** @typedef {{label: string, value?: string, secret?: boolean, most?: number, choices?: [string, string][]}} Field most is in bytes, and choices are values with their texts */

/** @param {Field} field */
function inputOf({ value = '', secret = false, most = Infinity, choices }) {
  if (choices) return h('select', {}, ...choices.map(([v, text]) => h('option', { value: v, selected: v === value }, text)));
  return limitBytes(h('input', { type: secret ? 'password' : 'text', value, autocomplete: 'off', spellcheck: 'false' }), most);
}

/**
 * Has the operator confirm. Resolves with what the fields hold, or null if cancelled.
 * @param {{title: string, text?: string, detail?: Node, fields?: Field[], ok?: string, bad?: boolean, wide?: boolean}} question
 * @returns {Promise<string[] | null>}
 */
export function ask({ title, text, detail, fields = [], ok = 'OK', bad = false, wide = false }) {
  const d = $('ask'), form = $('ask-form'), button = $('ask-ok'), inputs = fields.map(inputOf);
  if (d.open) return Promise.resolve(null); // one answer must not confirm two questions
  $('ask-title').textContent = title;
  sayOrHide($('ask-cluster'), $('cluster').textContent && `${installation.served ? 'Game' : 'Cluster'}: ${$('cluster').textContent}`);
  sayOrHide($('ask-text'), text);
  $('ask-detail').replaceChildren(detail ?? '');
  $('ask-fields').replaceChildren(...inputs.map((input, i) => h('label', {}, fields[i].label, input)));
  button.textContent = ok;
  button.className = bad ? 'strong danger' : 'strong';
  d.classList.toggle('wide', wide);
  d.returnValue = '';
  d.showModal();
  (inputs[0] ?? button).focus();
  return new Promise((resolve) => {
    const yes = (/** @type {Event} */ e) => { e.preventDefault(); d.close('yes'); };
    form.addEventListener('submit', yes);
    d.addEventListener('close', () => {
      form.removeEventListener('submit', yes);
      resolve(d.returnValue === 'yes' ? inputs.map((input) => input.value) : null);
    }, { once: true });
  });
}

let hide = 0;

/** Shows a message for some seconds, longer ones for longer. @param {string} text */
export function toast(text) {
  const box = $('toast');
  (document.querySelector('dialog[open]') ?? document.body).append(box); // what is below an open dialog can't be seen
  sayOrHide(box, text);
  clearTimeout(hide);
  hide = setTimeout(() => sayOrHide(box, ''), 5000 + 50 * text.length);
}

/**
 * Does something, and shows how it went: what it returns, or else what is to be said when it is done.
 * @param {string} done @param {() => Promise<any>} work
 */
export async function act(done, work) {
  try {
    const said = await work();
    toast(typeof said === 'string' ? said : done);
    return true;
  } catch (err) {
    toast(err instanceof Refused && err.status === 403 ? `Permission denied: ${err.message}` : message(err));
    return false;
  }
}
