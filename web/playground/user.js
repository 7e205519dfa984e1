// One user's memberships, side by side under one name and in one color.
import { isToken } from './dev.js';
import { button, h } from './dom.js';

export class User {
  /** @param {import('./player.js').Seat} seat its first @param {() => void} joinAnother */
  constructor({ id, user }, joinAnother) {
    this.hue = (id * 137 + 30) % 360;
    this.element = h('section', { className: 'user' }, h('header', {}, h('i', { className: 'dot' }),
      h('h2', { textContent: user && !isToken(user) ? user : `player ${id}` }),
      ...(user ? [button('Add a room', 'Join another room as this user', joinAnother)] : [])));
    this.element.style.setProperty('--hue', String(this.hue));
  }

  /** Fits the element to its memberships, and removes it after the last. */
  fit() {
    const rooms = this.element.children.length - 1;
    this.element.style.gridColumn = `span ${rooms}`;
    if (rooms === 0) this.element.remove();
  }
}
