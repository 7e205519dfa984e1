// A page with a file that `limpet types` wrote.
import { connect } from '../../client/limpet.js';
import { constants, type Player, type Table } from '../../../cmd/limpet/internal/typescript/testdata/everything.js';

const client = connect('/');
const room = await client.join('cards', 'table-1');
const table: Table = room.shared;
const me: Player | undefined = table.players.get(room.member);
console.log(me?.since.toFixed(), me?.gold.length, me?.home?.width, me?.seen.get('ann')?.toFixed(), me?.face.length);
for (const card of table.hand ?? []) console.log(card.suit.length + card.rank);
room.send({ type: 'Play', card: { Suit: 'hearts', rank: 7 } });
room.send({ type: 'Pass' });
room.on('message', ({ json }) => {
  if (json.type === 'Won') console.log(json.by?.length, json.tree?.leaves?.length, json['last-words']);
});
console.log((await room.request({ type: 'Peek' })).json?.[0]?.rank.toFixed());
console.log((await client.join('by-hand')).shared.anything);
const shop = await client.join('shop');
shop.send({ type: 'Sweep' });
console.log((await shop.request({ type: 'Sell', item: 'hat', price: constants.shop.open })).json.toFixed());
console.log((await shop.request({ type: 'Look' })).json.rank + constants.shop.grid[0][1], constants.shop['top-card'].Suit.length);
const sketch = await client.join('sketch');
sketch.send({ type: 'Mark', ToX: 1, PenID: 2 });
sketch.send({ type: 'Mark', toX: 1, penId: 2 });
console.log((await sketch.request({ type: 'Erase', marks: sketch.shared.marks })).json.toFixed());

// @ts-expect-error the state has milliseconds, and the input nanoseconds
sketch.send({ type: 'Fade', ...sketch.shared.fade });
// @ts-expect-error a kind with prediction has one spelling
room.send({ type: 'Play', card: table.pile[0] });
// @ts-expect-error that is the response to another request
console.log((await shop.request({ type: 'Sell', item: 'hat', price: 1 })).json.rank);
// @ts-expect-error the price is missing
shop.request({ type: 'Sell', item: 'hat' });
// @ts-expect-error no such field of a request
shop.request({ type: 'Look', item: 'hat' });
// @ts-expect-error a request, and no input
shop.send({ type: 'Look' });
// @ts-expect-error a constant
constants.shop.open = 1;
// @ts-expect-error only a member's own hand is there, or none
console.log(table.hand.length);
// @ts-expect-error no such field
console.log(me?.hp);
// @ts-expect-error a map, and no object
console.log(table.players[1]);
// @ts-expect-error the card is missing
room.send({ type: 'Play' });
// @ts-expect-error no such input
room.send({ type: 'Deal' });
// @ts-expect-error no such request
room.request({ type: 'Pass' });
// @ts-expect-error no such field of an answer
console.log((await room.request({ type: 'Peek' })).json?.[0]?.color);
// @ts-expect-error no such field of an input
room.send({ type: 'Pass', card: 1 });
// @ts-expect-error no such kind
await client.join('card');
