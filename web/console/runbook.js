// Entries of the runbook, docs/operations/runbook.md, as elements. They are loaded with the page, as they are needed most when its
// node is gone.
import { h } from './dom.js';

const DOCS = 'https://github.com/limpet-games/limpet/blob/main/docs/operations/';
const book = fetch('runbook.md').then((res) => (res.ok ? res.text() : ''), () => '');

/** Headings that follow each other share an entry. @param {string} text Markdown @param {string} name a heading */
export function entryOf(text, name) {
  const rest = text.split(`\n### ${name}\n`)[1];
  return rest?.replace(/^(### .*\n)*/, '').split(/^###? /m)[0].trim();
}

/** Makes elements of a line's code, emphasis and links. @param {string} text @returns {(Node | string)[]} */
function inline(text) {
  return text.split(/(`[^`]+`|\*\*[^*]+\*\*|\*[^*]+\*|\[[^\]]+\]\([^)]+\))/).filter(Boolean).map((part) => {
    const link = /^\[([^\]]+)\]\(([^)]+)\)$/.exec(part);
    if (link) return h('a', { href: new URL(link[2], `${DOCS}runbook.md`).href, target: '_blank', rel: 'noreferrer' }, ...inline(link[1]));
    if (/^`.+`$/.test(part)) return h('code', {}, part.slice(1, -1));
    if (/^\*\*.+\*\*$/.test(part)) return h('strong', {}, part.slice(2, -2));
    return /^\*.+\*$/.test(part) ? h('em', {}, part.slice(1, -1)) : part;
  });
}

/** The kinds of blocks, by how their lines begin. @type {[RegExp, (lines: string[]) => HTMLElement][]} */
const BLOCKS = [
  [/^( {4}|\t)/, (lines) => h('pre', { tabindex: 0 }, lines.map((l) => l.replace(/^( {4}|\t)/, '')).join('\n'))],
  [/^[-*] |^ {2}/, (lines) => h('ul', {}, ...lines.join('\n').split(/^[-*] /m).slice(1).map((item) => h('li', {}, ...inline(item.replace(/\n */g, ' ').trim()))))],
  [/^\|/, (lines) => h('pre', { tabindex: 0 }, lines.join('\n'))],
  [/^/, (lines) => h('p', {}, ...inline(lines.join(' ')))],
];

/** Makes elements of the Markdown that the runbook is written in. @param {string} text */
export function elementsOf(text) {
  /** @type {{kind: typeof BLOCKS[0], lines: string[]}[]} */
  const blocks = [];
  let ended = true;
  for (const line of text.split('\n')) {
    if (!line.trim()) { ended = true; continue; }
    const kind = /** @type {typeof BLOCKS[0]} */ (BLOCKS.find(([begins]) => begins.test(line)));
    const last = blocks.at(-1);
    if (last && last.kind === kind && (!ended || kind !== BLOCKS[3])) last.lines.push(line);
    else blocks.push({ kind, lines: [line] });
    ended = false;
  }
  return blocks.map(({ kind, lines }) => kind[1](lines));
}

/** A part of the page that opens to show an entry. @param {string} name */
export function entry(name) {
  const box = h('details', { class: 'entry' }, h('summary', {}, 'Runbook'));
  book.then((text) => {
    const found = entryOf(text, name);
    box.append(...(found ? elementsOf(found) : [h('p', {}, 'See ', h('a', { href: `${DOCS}runbook.md#${name.toLowerCase()}`, target: '_blank', rel: 'noreferrer' }, name))]));
  });
  return box;
}
