// A room's state as a form. It follows the game until a field is edited, and saves only what was edited.
import { post, Refused } from './api.js';
import { ask, toast } from './asking.js';
import { oneAtATime } from './common/buttons.js';
import { h, sayOrHide, table } from './dom.js';
import { changeTable, editButton, formatted } from './editor.js';
import { columnsOf, isGroup, readableTime } from './lists.js';
import { describedRoom } from './names.js';
import { order } from './orders.js';
import { count, message, some, visible } from './text.js';

const MOST = 200; // entries of one map or list
const OPEN_UP_TO = 12; // entries of a group that starts open
const OPEN_ROWS = 25; // of a table that starts open

/** Reads JSON. Anything else stays text, as do integers that would lose digits; the game's build checks the type. @param {string} text */
function parse(text) {
  try {
    const value = JSON.parse(text);
    return typeof value === 'number' && Math.abs(value) > Number.MAX_SAFE_INTEGER ? text.trim() : value;
  } catch {
    return text;
  }
}

/** Sets an entry, also one with a name such as __proto__. @param {object} group @param {string} key @param {unknown} value */
const put = (group, key, value) => Object.defineProperty(group, key, { value, enumerable: true, writable: true, configurable: true });

/** Tells of the entries that are not drawn, if there are any. @param {number} size */
const omitted = (size) => (size > MOST ? [h('p', { class: 'soft small' }, `The JSON has ${count(size - MOST)} more.`)] : []);

export class Fields {
  /** The state that the form has started from. @type {import('./editor.js').Exported | null} */
  #base = null;
  /** A copy of that state, with the edits. @type {Record<string, unknown>} */
  #draft = {};
  /** The groups that the operator has opened or closed, by path. @type {Map<string, boolean>} */
  #open = new Map();
  #body = h('div', { class: 'entries' });
  #error = h('p', { class: 'why', role: 'alert', hidden: true });
  #actions;

  /** @param {string} room */
  constructor(room) {
    this.room = room;
    const save = order('Review and save', 'data/import', '', () => {}, 'strong'), discard = h('button', { type: 'button' }, 'Discard');
    save.type = 'submit';
    discard.addEventListener('click', () => this.#reset(this.#base));
    this.#actions = h('div', { class: 'line end unsaved', hidden: true }, this.#error, discard, save);
    this.note = h('p', { class: 'note', hidden: true });
    this.element = h('form', { class: 'card', 'data-orders': true },
      h('div', { class: 'line' }, h('h2', {}, visible(room.split('/')[0])), h('div', { class: 'buttons' },
        order('Add an entry', 'data/import', '', () => this.#add()), editButton(room, 'JSON and copies'))),
      h('p', { class: 'why', 'data-why': true, hidden: true }), this.note, this.#body, this.#actions);
    const submit = oneAtATime(() => this.#save().catch((err) => sayOrHide(this.#error, visible(message(err)))));
    this.element.addEventListener('submit', (e) => {
      e.preventDefault();
      submit();
    });
  }

  get #edited() { return this.#base !== null && JSON.stringify(this.#draft.state) !== JSON.stringify(this.#base.state); }

  /** Shows the current state, unless the operator is editing. @param {boolean} live whether the room runs; it is never started */
  async refresh(live) {
    try {
      const now = await post('/v1/data/export', { room: this.room, from: live ? '' : 'store', with_order: true });
      const inUse = this.#edited || this.#body.querySelector('input:focus, :active');
      if (!inUse && now.revision !== this.#base?.revision) this.#reset(now);
      sayOrHide(this.note, '');
    } catch (err) {
      sayOrHide(this.note, visible(message(err)));
    }
  }

  /** @param {import('./editor.js').Exported | null} base */
  #reset(base) {
    this.#base = base;
    this.#draft = { state: structuredClone(base?.state) };
    this.#draw();
  }

  #draw() {
    const { state } = this.#draft;
    this.#body.replaceChildren(...this.#entries(isGroup(state) ? state : this.#draft, []));
    this.#changed();
  }

  #changed() {
    this.#actions.hidden = !this.#edited;
    sayOrHide(this.#error, '');
  }

  /** @param {Record<string, unknown>} group @param {string[]} path @returns {HTMLElement[]} */
  #entries(group, path) {
    const keys = Object.keys(group), shown = keys.slice(0, MOST).sort((a, b) => this.#place([...path, a]) - this.#place([...path, b]));
    const entries = shown.map((key) => {
      const value = group[key];
      return isGroup(value) ? this.#group(value, [...path, key]) : h('label', {}, h('bdi', {}, visible(key)), this.#input(group, key, [...path, key]));
    });
    return [...entries, ...omitted(keys.length)];
  }

  /** Returns where the game declares a field. Unknown ones come last. @param {string[]} path */
  #place(path) {
    const declared = this.#base?.order ?? [];
    return declared.indexOf(path.join('.')) + 1 || declared.length + 1;
  }

  /** Makes a table of a list of structs. @param {any[]} list @param {string[][]} columns @param {string[]} path */
  #table(list, columns, path) {
    const sorted = [...columns].sort((a, b) => this.#place([...path, ...a]) - this.#place([...path, ...b]));
    const rows = list.slice(0, MOST).map((row, i) => sorted.map((column) => {
      const holder = column.slice(0, -1).reduce((group, step) => group?.[step], row), key = column[column.length - 1];
      if (!isGroup(holder) || !Object.hasOwn(holder, key) || isGroup(holder[key])) return '';
      const input = this.#input(holder, key, [...path, String(i), ...column]);
      input.ariaLabel = visible(input.dataset.field ?? '');
      input.classList.toggle('num', typeof holder[key] === 'number');
      return input;
    }));
    const element = table(sorted.map((column) => visible(column.join('.')) || '""'), rows);
    element.querySelectorAll('th').forEach((head, i) => head.classList.toggle('num', rows.some((row) => row[i] && row[i].matches('.num'))));
    return [element, ...omitted(list.length)];
  }

  /** Makes a struct, map or list, whose entries are drawn when it is opened. @param {Record<string, unknown>} group @param {string[]} path */
  #group(group, path) {
    const id = JSON.stringify(path), size = Object.keys(group).length, body = h('div', { class: 'entries' });
    const list = Array.isArray(group) ? group : [], columns = columnsOf(list.slice(0, MOST));
    const isSmall = path.length === 1 && (columns ? size <= OPEN_ROWS : size <= OPEN_UP_TO && !Object.values(group).every(isGroup));
    const summary = h('summary', {}, h('bdi', {}, visible(path[path.length - 1])), ' ', h('span', { class: 'soft small' }, size ? count(size) : 'empty'));
    const box = h('details', { open: this.#open.get(id) ?? isSmall }, summary, body);
    const draw = () => { if (box.open && !body.firstChild) body.append(...(columns ? this.#table(list, columns, path) : this.#entries(group, path))); };
    summary.addEventListener('click', () => this.#open.set(id, !box.open));
    box.addEventListener('toggle', draw);
    draw();
    return box;
  }

  /** @param {Record<string, unknown>} group @param {string} key @param {string[]} path */
  #input(group, key, path) {
    const value = group[key], isFlag = typeof value === 'boolean';
    const isPlain = typeof value === 'string' && !/\p{C}/u.test(value); // other text is edited as JSON, with escapes
    const input = h('input', isFlag ? { type: 'checkbox', checked: value }
      : { value: isPlain ? value : formatted(value), autocomplete: 'off', autocapitalize: 'off', spellcheck: 'false' });
    input.dataset.field = path.join('.');
    input.addEventListener('input', () => {
      if (isFlag) put(group, key, input.checked);
      else put(group, key, isPlain ? input.value : parse(input.value));
      input.classList.toggle('edited', group[key] !== value);
      this.#changed();
    });
    if (readableTime(value)) { // it is edited as it is stored
      const showReadable = () => { input.value = readableTime(group[key]) || String(group[key]); };
      input.addEventListener('focus', () => { input.value = String(group[key]); });
      input.addEventListener('blur', showReadable);
      showReadable();
    }
    return input;
  }

  /** Adds a key to a map, or an element to a list. */
  async #add() {
    /** @type {(group: unknown, path: string[]) => string[][]} */
    const pathsIn = (group, path) => (!isGroup(group) || Array.isArray(group) ? []
      : Object.keys(group).filter((key) => typeof group[key] === 'object').flatMap((key) => [[...path, key], ...pathsIn(group[key], [...path, key])]));
    const paths = pathsIn(this.#draft.state, []).sort((a, b) => a.length - b.length).slice(0, MOST);
    if (!paths.length) {
      toast('This state has no map or list.');
      return;
    }
    const answer = await ask({ title: 'Add an entry', ok: 'Add', fields: [
      { label: 'map or list', choices: paths.map((path, i) => [String(i), visible(path.join('.'))]) }, { label: 'key; empty for a list' }, { label: 'value, as text or JSON' }] });
    if (!answer) return;
    const [path, key, value] = [paths[Number(answer[0])], answer[1], parse(answer[2])];
    /** @type {any} */
    let group = this.#draft.state;
    path.forEach((step, i) => {
      if (!isGroup(group[step])) put(group, step, key ? {} : []);
      group = group[step];
      this.#open.set(JSON.stringify(path.slice(0, i + 1)), true);
    });
    if (Array.isArray(group)) group.push(value);
    else put(group, key, value);
    this.#draw();
  }

  async #save() {
    if (!this.#base || !this.#edited) return;
    const change = { room: this.room, state_version: this.#base.state_version, edit: { before: this.#base.state, after: this.#draft.state } };
    const reviewed = await review(change);
    if (!reviewed) return;
    await post('/v1/data/import', reviewed);
    toast('Saved. You can undo this under Changes.');
    this.#reset(await post('/v1/data/export', { room: this.room, with_order: true }));
  }
}

/**
 * Shows what an edit would change, and any conflict with the game. Resolves with the import that the operator has confirmed, or null.
 * @param {{room: string}} change an import with an edit
 */
async function review(change) {
  let conflict = '';
  const would = await post('/v1/data/import', { ...change, dry_run: true }).catch((err) => {
    if (!(err instanceof Refused && err.status === 409)) throw err;
    conflict = 'The game has changed some of these values meanwhile, and yours would replace them.';
    return post('/v1/data/import', { ...change, dry_run: true, force: true });
  });
  if (!would.count) {
    toast('Nothing would change: the room has these values already.');
    return null;
  }
  const force = Boolean(conflict);
  const confirmed = await ask({ title: `Save ${some(would.count, 'change')} to ${await describedRoom(change.room)}?`, text: conflict, detail: changeTable(would.changes),
    ok: force ? 'Save anyway' : 'Save', bad: force });
  return confirmed && { ...change, force };
}
