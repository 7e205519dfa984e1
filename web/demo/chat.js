// The chat (games/chat): lines and names come and go on the page as they do in the room.
import { $, add, enter, note } from './enter.js';

const DRAFT = 'limpet.draft';
const field = $('text'), log = $('lines');
field.value = sessionStorage.getItem(DRAFT) ?? '';
addEventListener('pagehide', () => sessionStorage.setItem(DRAFT, field.value));

enter('chat', { nameIn: (room) => room.shared.members.get(room.member)?.name }, (room) => {
  room.each(room.shared.members, (member) => {
    const item = add($('members'), 'li');
    room.follow(() => { item.textContent = member.name; });
    return () => item.remove();
  });
  room.each(room.shared.lines, ({ name, text }) => {
    const isAtEnd = log.scrollHeight - log.scrollTop - log.clientHeight < 8; // otherwise the player is reading
    const line = add(log, 'p', `${name}: ${text}`);
    if (isAtEnd) log.scrollTop = log.scrollHeight;
    return () => line.remove();
  });

  // A line that the room refuses, or never gets, returns to the field.
  /** By input number. @type {Map<number, string>} */
  const unsaid = new Map();
  const giveBack = (/** @type {(string | undefined)[]} */ lines) => { field.value = [...lines, field.value].filter(Boolean).join(' '); };
  room.on('ack', ({ durable }) => { for (const n of unsaid.keys()) if (n <= durable) unsaid.delete(n); });
  room.on('failed', ({ n }) => {
    giveBack([unsaid.get(n)]);
    unsaid.delete(n);
  });
  room.on('left', () => giveBack([...unsaid].filter(([n]) => n > room.applied).map(([, line]) => line)));
  $('say').onsubmit = (/** @type {Event} */ event) => {
    event.preventDefault();
    note('');
    unsaid.set(room.send({ type: 'Say', text: field.value }), field.value);
    field.value = '';
    log.scrollTop = log.scrollHeight;
  };
});
