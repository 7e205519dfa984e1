// What every game's page has to tell its player: interruptions, notices, updates and ends. Only this module draws.
// Each kind of message has a place of its own, so that none displaces another.

/** @typedef {import('./limpet.js').Room} Room */
/** @typedef {import('./overlay.js').Why} Why */

const SAY_MS = 5_000; // and longer for a long text
const UPDATE_CHECK_MS = 250;

export const TEXTS = Object.freeze({
  connecting: 'Connecting…',
  unreachable: 'Cannot connect. Retrying…',
  full: 'The server is full. You will get in when a place is free…',
  unstable: 'Weak connection…',
  reconnecting: 'Reconnecting…',
  paused: 'The game is paused for a moment…',

  replaced: 'You are playing in another window.',
  grace_over: 'You were away for too long.',
  kicked: 'You were removed from the room.',
  room_closed: 'The room was closed.',
  ended: 'The room has ended.',
  room_full: 'The room is full.',
  banned: 'You are banned.',
  outdated: 'This version of the game is too old. Waiting for the new one…',
  other: 'You cannot play right now.',

  unsaved: 'Your last actions may not have been saved.',
  failed: 'That did not work.',
  mismatch: 'The game is being updated…',
  update: 'A new version is available.',
  again: 'Join again',
  reload: 'Reload',
  dismiss: 'OK',
});

/** The reasons that have a sentence of their own. For the first three, the server's words add nothing. */
const REASONS = /** @type {const} */ (['replaced', 'grace_over', 'room_full', 'kicked', 'room_closed', 'ended', 'banned', 'outdated']);

const STYLE = `
  :host { all: initial; font: 16px/1.4 system-ui, sans-serif; }
  * { box-sizing: border-box; margin: 0; }
  [hidden] { display: none !important; }
  #bar { position: fixed; z-index: 2147483000; inset: max(8px, env(safe-area-inset-top)) 8px auto; display: grid; gap: 6px; justify-items: center; pointer-events: none; }
  dialog #bar:has(> :not([hidden])) { position: static; margin-top: 16px; }
  #bar > div, dialog { color: #eef6fa; background: #12293b; border: 1px solid #fff4; border-radius: 14px; overflow-wrap: anywhere; }
  #bar > div { display: flex; gap: 12px; align-items: center; max-width: min(100%, 480px); padding: 8px 14px; }
  #bar > #notice { color: #0a1622; background: #ffd257; }
  #status { animation: appear 0s .4s backwards; } /* a quick reconnect goes unnoticed */
  button { flex: none; min-width: 44px; min-height: 44px; padding: 0 18px; border: 0; border-radius: 10px; font: inherit; font-weight: 600;
    color: #0a1622; background: #ffd257; cursor: pointer; pointer-events: auto; }
  #notice button { color: #eef6fa; background: #12293b; }
  dialog { width: min(100vw - 24px, 400px); max-width: none; margin: auto; padding: 20px; text-align: center; }
  dialog::backdrop { background: #000a; }
  #why { margin-bottom: 16px; white-space: pre-line; outline: 0; }
  @keyframes appear { from { opacity: 0; } }`;

/** @param {string} tag @param {object} properties @param {Node[]} children @returns {any} */
function element(tag, properties, ...children) {
  const made = Object.assign(document.createElement(tag), properties);
  if (made.id) made.setAttribute('part', made.id);
  made.append(...children);
  return made;
}

/** Returns a message's place, which is hidden while it has no text. @param {string} id @param {Node[]} buttons */
function line(id, ...buttons) {
  const words = element('p', {}), box = element('div', { id, hidden: true }, words, ...buttons);
  /** @param {string} text */
  const show = (text) => {
    if (words.textContent !== text) words.textContent = text; // or screen readers would repeat it
    box.hidden = !text;
  };
  return { box, show };
}

/** @param {string} textContent @param {() => void} onclick */
const button = (textContent, onclick) => element('button', { type: 'button', textContent, onclick });

const reload = () => location.reload();

function isTyping() {
  const field = /** @type {any} */ (document.activeElement);
  return typeof field?.selectionStart === 'number' && field.value !== '';
}

/** @param {Why} why @param {typeof import('./overlay.js').TEXTS} texts */
export function explain({ reason, text }, texts = TEXTS) {
  const known = REASONS.findIndex((name) => name === reason);
  const words = known < 0 ? text || reason.replaceAll('_', ' ') : known < 3 ? '' : text;
  return [texts[REASONS[known] ?? 'other'], words && words[0].toUpperCase() + words.slice(1)].filter(Boolean).join('\n');
}

/** The overlay's elements. They are in a shadow tree, where the page's styles do not reach. */
class Display {
  host = element('div', { id: 'limpet-overlay' });
  status = line('status');
  said = line('said');
  #why = element('p', { id: 'why', tabIndex: -1, autofocus: true }); // a key that is held down must not press the button
  #bar;
  #dialog;

  /** @param {typeof import('./overlay.js').TEXTS} texts */
  constructor(texts) {
    this.notice = line('notice', button(texts.dismiss, () => this.notice.show('')));
    this.update = line('update', button(texts.reload, reload));
    this.#bar = element('div', { id: 'bar', ariaLive: 'polite' }, this.status.box, this.notice.box, this.update.box, this.said.box);
    this.#dialog = element('dialog', { id: 'end', role: 'alertdialog' }, this.#why, button(texts.again, reload), element('slot', {}));
    this.#dialog.setAttribute('aria-labelledby', 'why');
    this.#dialog.oncancel = (/** @type {Event} */ e) => e.preventDefault();
    this.#dialog.onclose = () => this.#dialog.showModal(); // browsers let a second Escape through

    const root = this.host.attachShadow({ mode: 'open' }), sheet = new CSSStyleSheet(); // which a content security policy allows
    sheet.replaceSync(STYLE);
    root.adoptedStyleSheets = [sheet];
    root.append(this.#bar, this.#dialog);
    this.host.onkeydown = (/** @type {Event} */ e) => e.stopPropagation(); // a game takes the keys that would press a button
    this.host.style.position = 'absolute'; // it takes no cell of the page's grid
    document.documentElement.append(this.host);
  }

  get hasEnded() { return this.#dialog.open; }

  /** @param {string} text */
  end(text) {
    const [first] = text.split('\n');
    this.#why.replaceChildren(element('strong', { textContent: first }), text.slice(first.length));
    if (this.hasEnded) return;
    this.#dialog.append(this.#bar); // all else is behind the dialog
    this.#dialog.showModal();
  }
}

/** @param {import('./limpet.js').Client} client @param {Partial<typeof import('./overlay.js').TEXTS>} [given] */
export function showOverlay(client, given) {
  const texts = { ...TEXTS, ...given }, display = new Display(texts);
  /** The watched memberships that have not ended. @type {Set<Room>} */
  const rooms = new Set();
  let obstacle = ''; // why the client is not connected, or its join has to wait
  let hasLostInputs = false;
  /** @type {any} */
  let saying;
  /** @type {any} */
  let updating;

  function showStatus() {
    const interrupted = /** @type {'unstable' | 'reconnecting' | 'paused' | undefined} */ (
      [...rooms].map((room) => room.status).find((status) => status !== 'live' && status !== 'left'));
    const connecting = obstacle || (client.state === 'open' ? '' : texts.connecting);
    const isOver = display.hasEnded || client.state === 'closed';
    display.status.show(isOver ? '' : interrupted ? texts[interrupted] : rooms.size > 0 ? '' : connecting);
  }

  /** @param {string} text */
  function setObstacle(text) {
    obstacle = text;
    showStatus();
  }

  /** @param {string} text */
  function say(text) {
    display.said.show(text);
    clearTimeout(saying);
    saying = setTimeout(() => display.said.show(''), SAY_MS + 50 * text.length);
  }

  /** The first end is the cause of those that follow, unless the whole client has stopped. @param {Why} why */
  function end(why, isFinal = false) {
    if (isFinal || !display.hasEnded) display.end(explain(why, texts) + (hasLostInputs ? `\n${texts.unsaved}` : ''));
    showStatus();
  }

  /** @param {Room} room @param {Why} why */
  function left(room, why) {
    rooms.delete(room);
    showStatus();
    const isWanted = why.reason === 'left' && (!why.text || client.state === 'closed');
    if (isWanted) return;
    hasLostInputs ||= why.reason === 'grace_over' && room.kept > 0;
    end(why);
  }

  /** @param {Room} room */
  function follow(room) {
    if (rooms.has(room)) return;
    rooms.add(room);
    setObstacle('');
    room.on('status', showStatus);
    room.on('left', (why) => left(room, why));
    room.on('notice', ({ text, everybody }) => { if (!everybody) display.notice.show(text); });
    room.on('mismatch', () => say(texts.mismatch)); // rooms get a new build before the page does
    room.on('skipped', () => say(texts.unsaved));
    room.on('failed', ({ reason, text }) => { // a refusal is a rule of the game, which the page explains
      if (reason !== 'refused') say(reason === 'answer_lost' ? texts.unsaved : `${texts.failed} (${text || reason})`);
    });
  }

  function reloadWhenSaved() {
    clearTimeout(updating);
    if (!isTyping() && [...rooms].every((room) => room.kept === 0)) reload();
    else updating = setTimeout(reloadWhenSaved, UPDATE_CHECK_MS);
  }

  client.on('open', () => setObstacle(''));
  client.on('waiting', ({ text }) => setObstacle(text ? `${texts.unreachable} (${text})` : texts.unreachable));
  client.on('full', () => setObstacle(texts.full));
  client.on('notice', ({ text }) => display.notice.show(text));
  client.on('closed', (why) => { if (why.reason === 'left') showStatus(); else end(why, true); });
  client.on('update', (update) => {
    if (!update.reload) return display.notice.show(texts.update);
    display.update.show(texts.update);
    return reloadWhenSaved();
  });
  showStatus();

  return {
    element: display.host,
    say,
    end: (/** @type {Why} */ why) => end(why),
    /** @param {any} room */
    watch(room) {
      if (!(room instanceof Promise)) follow(room);
      else room.then(follow, (err) => { if (err?.reason && err.reason !== 'left') end(err); }); // the page gets the rejection too
      return room;
    },
  };
}
