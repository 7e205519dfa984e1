// The two lists of a player: what it sent, and what it heard.
import { button, duration, h, repeating, say, visible } from './dom.js';

const MOST = 100; // lines that are kept
const LONGEST = 2000; // characters of one

/** @param {string} text */
const short = (text) => visible(text.length > LONGEST ? `${text.slice(0, LONGEST)}…` : text);

/** @param {HTMLElement} list @param {HTMLElement} line */
function add(list, line) {
  list.prepend(line);
  if (list.children.length > MOST) list.lastElementChild?.remove();
}

/** One input or request. It absorbs the line before it if both have the same text and the same outcome. */
class Line {
  note = h('small', { textContent: 'sent' });
  applied = '';
  #began = performance.now();
  #outcome = ''; // until it has one
  #times = 1;
  #text = '';
  #code;
  /** The line before, while it has the same text. @type {Line | undefined} */
  #previous;

  /** @param {string} text @param {() => void} again @param {() => void} edit @param {Line} [previous] */
  constructor(text, again, edit, previous) {
    this.#text = short(text) || '(empty)';
    this.#code = Object.assign(button(this.#text, 'Copy to the form', edit), { className: 'code' });
    this.element = h('li', {}, repeating(button('↻', 'Send again', again)), this.#code, this.note);
    if (previous && previous.#text === this.#text) this.#previous = previous;
  }

  took() { return duration(performance.now() - this.#began); }

  /** @param {string} why */
  fail(why) {
    this.note.className = 'bad';
    this.end(why, why);
  }

  /** @param {string} note @param {string} outcome is the same for lines that ended alike */
  end(note, outcome) {
    const previous = this.#previous;
    [this.#outcome, this.#previous] = [outcome, undefined];
    say(this.note, short(note));
    if (!previous || previous.#outcome !== outcome) return;
    this.#times += previous.#times;
    previous.element.remove();
    say(this.#code, `${this.#times} × ${this.#text}`);
  }
}

/** What was sent, with what became of it. */
export class Sent {
  element = h('ol', { className: 'sent' });
  /** Inputs that are not stored yet, by number. @type {Map<number, Line>} */
  #open = new Map();

  /** @type {Line | undefined} */
  #last;

  /** @param {(text: string) => void} edit */
  constructor(edit) { this.edit = edit; }

  /** Adds an input. @param {number} n @param {string} text @param {() => void} again sends the same */
  add(n, text, again) {
    this.#open.set(n, this.#addLine(text, again));
    if (this.#open.size > MOST) this.#open.delete(/** @type {number} */ (this.#open.keys().next().value));
  }

  /** Adds a request, which its response completes. @param {string} text @param {Promise<string>} response @param {() => void} again */
  addRequest(text, response, again) {
    const line = this.#addLine(text, again);
    response.then((answer) => line.end(`answered ${line.took()}`, `answer ${answer}`),
      (err) => line.fail(`${err.reason ?? 'failed'}: ${err.text || err.message}`));
  }

  /** @param {string} text @param {() => void} again */
  #addLine(text, again) {
    const line = new Line(text, again, () => this.edit(text), this.#last);
    add(this.element, line.element);
    return this.#last = line;
  }

  /** Inputs count from 1 again. */
  forget() { this.#open.clear(); }

  /** @param {{applied: number, durable: number}} ack */
  ack({ applied, durable }) {
    for (const [n, line] of this.#open) {
      if (n <= applied && !line.applied) say(line.note, line.applied = `applied ${line.took()}`);
      if (n > durable) continue;
      line.end(`${line.applied} · durable ${line.took()}`, 'durable');
      this.#open.delete(n);
    }
  }

  /** Inputs that will not be applied. @param {number} from @param {number} to @param {string} why */
  lost(from, to, why) {
    for (const [n, line] of this.#open) {
      if (n < from || n > to) continue;
      line.fail(why);
      this.#open.delete(n);
    }
  }
}

const REPLACED = ['latest', 'ephemeral', 'waiting']; // events of which the newest counts

/** What the room said, and what happened to the connection. */
export class Heard {
  element = h('ol', { className: 'heard' });
  /** @type {{name: string, times: number, line: HTMLElement} | undefined} */
  #last;

  /** @param {string} name of the event @param {string} text */
  add(name, text) {
    const again = REPLACED.includes(name) && this.#last?.name === name ? this.#last : undefined;
    const times = (again?.times ?? 0) + 1;
    const line = h('li', {}, h('b', { textContent: times > 1 ? `${name} ×${times}` : name }), h('code', { textContent: short(text) }),
      h('time', { textContent: new Date().toTimeString().slice(0, 8) }));
    line.dataset.event = name;
    if (again) again.line.replaceWith(line);
    else add(this.element, line);
    this.#last = { name, times, line };
  }
}
