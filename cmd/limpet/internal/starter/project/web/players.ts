// Players are named after the color of their seat.
const colors = { Coral: '#ff8a70', Sky: '#6cc9ff', Lime: '#a8e66c', Lilac: '#c9a2ff', Mint: '#5fe3c0', Rose: '#ff8fc7', Sand: '#e8cfa0', Pearl: '#e6edf5' };

export function look(seat: number) {
  const all = Object.entries(colors), [name, color] = all[seat % all.length];
  return { name: seat < all.length ? name : `${name} ${Math.floor(seat / all.length) + 1}`, color };
}
