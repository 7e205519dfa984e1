// Form fields for a value of a declared type.
import { fieldsOf } from './dev.js';
import { h, parsed } from './dom.js';

/** @typedef {import('./dev.js').Type} Type */
/** A part of a form: it reads a value, and shows one that fits. @typedef {{element: HTMLElement, read: () => any, write: (value: any) => void}} Part */

/** @param {Type} type @returns {Part} */
export function partFor(type) {
  switch (type.form) {
    case 'boolean': return checkbox();
    case 'number': return number();
    case 'text': return text(type.note);
    case 'object': return object(type);
    case 'optional':
      if (type.of?.form === 'list' || type.of?.form === 'record') return partFor(type.of);
      return optional(/** @type {Type} */ (type.of));
    case 'list': return json('[]');
    case 'record': return json('{}');
  }
  return json('null');
}

function checkbox() {
  const element = h('input', { type: 'checkbox' });
  return { element, read: () => element.checked, write: (/** @type {any} */ v) => { element.checked = v === true; } };
}

function number() {
  const element = h('input', { type: 'number', step: 'any', placeholder: '0' });
  return { element, read: () => parsed(element.value) ?? (element.valueAsNumber || 0), write: (/** @type {any} */ v) => { element.value = v ? String(v) : ''; } };
}

function text(note = '') {
  const element = h('input', { placeholder: note, autocomplete: 'off', spellcheck: false });
  return { element, read: () => element.value, write: (/** @type {any} */ v) => { element.value = String(v ?? ''); } };
}

/** What has no field of its own is written as JSON. @param {string} empty */
function json(empty) {
  const element = h('input', { value: empty, title: 'JSON', autocomplete: 'off', spellcheck: false, className: 'code' });
  const read = () => {
    const value = parsed(element.value);
    element.setCustomValidity(value === undefined ? 'Invalid JSON.' : '');
    return value;
  };
  return { element, read, write: (/** @type {any} */ v) => { element.value = v === undefined ? empty : JSON.stringify(v); } };
}

/** What may be null has its fields once it is to be there: a type may contain itself. @param {Type} type */
function optional(type) {
  const there = h('input', { type: 'checkbox', title: 'Uncheck for null' }), element = h('span', { className: 'optional' }, there);
  /** @type {Part | undefined} */
  let part;
  const change = () => {
    if (!there.checked) part?.element.remove();
    else element.append((part ??= partFor(type)).element);
  };
  there.oninput = change;
  return {
    element,
    read: () => (there.checked ? part?.read() : null),
    write: (/** @type {any} */ v) => { there.checked = v !== null && v !== undefined; change(); if (there.checked) part?.write(v); },
  };
}

/** @param {Type} type */
function object(type) {
  const texts = type.texts ?? {};
  const fields = fieldsOf(type).map((f) => ({ ...f, part: f.name in texts ? undefined : partFor(f.type) }));
  const element = h('div', { className: 'fields' }, ...fields.flatMap(({ name, part, type: { note = '' } }) => (part
    ? [h('label', { title: note }, h('span', { textContent: name }), part.element)] : [])));
  const read = () => {
    /** @type {Record<string, any>} */
    const value = { ...texts };
    for (const { name, part, omitted } of fields) {
      const v = part ? part.read() : texts[name];
      if (v || !omitted) value[name] = v;
    }
    return value;
  };
  return { element, read, write: (/** @type {any} */ v) => { for (const { name, part } of fields) part?.write(v?.[name]); } };
}
