// The chat (games/chat): lines and names come and go on the page as they do in the room.
import { $, add, enter, note } from './enter.js';

enter('chat', { nameIn: (room) => room.shared.members.get(room.member)?.name }, (room) => {
  room.each(room.shared.members, (member) => {
    const item = add($('members'), 'li');
    room.follow(() => { item.textContent = member.name; });
    return () => item.remove();
  });
  room.each(room.shared.lines, ({ name, text }) => {
    const line = add($('lines'), 'p', `${name}: ${text}`);
    line.scrollIntoView();
    return () => line.remove();
  });
  $('say').onsubmit = (/** @type {Event} */ event) => {
    event.preventDefault();
    note('');
    room.send({ type: 'Say', text: $('text').value });
    $('say').reset();
  };
});
