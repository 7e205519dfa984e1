// The game's tables, as forms.
import { get } from './api.js';
import { $, sayOrHide } from './dom.js';
import { Fields } from './fields.js';
import { whyDenied } from './identity.js';

const EVERY = 3000; // milliseconds between reads, each of which is in the audit log

/** By room. They stay while another page is open, and so do their unsaved edits. @type {Map<string, Fields>} */
const forms = new Map();
let due = 0;

export async function refresh() {
  if (Date.now() < due || (document.hidden && due)) return;
  /** @type {{rooms: string[]}} */
  const { rooms } = await get('/v1/tables');
  const denied = whyDenied('POST /v1/data/export');
  due = Date.now() + EVERY;
  if (!rooms.length) sayOrHide($('tables-note'), 'This game has no tables. With rooms.NewTable, you can change prices and rewards here, without a deploy.');
  else sayOrHide($('tables-note'), denied && `The tables are hidden. ${denied}`);
  if (denied) return;
  for (const room of rooms.filter((listed) => !forms.has(listed))) {
    const form = new Fields(room);
    forms.set(room, form);
    $('table-forms').append(form.element);
  }
  await Promise.all([...forms.values()].map((form) => form.refresh(true)));
}
