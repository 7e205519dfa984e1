// A page whose kinds have types, as `limpet types` writes them.
import { connect, type AnyRoom, type Room } from '../../client/limpet.js';

interface Player { x: number; name: string }
interface Pool { players: Map<number, Player>; queue: Player[]; hand: string[] | null }

declare global {
  interface LimpetKinds {
    arena: { shared: Pool; inputs: { dx: number }; messages: { event: 'won'; by: number } | { event: 'hi' } };
    chat: { shared: { topic: string } };
    stall: { create: { seats: number }; join: { hat: string }; inputs: never; requests: { type: 'Buy' }; responses: { Buy: number } };
  }
}

const client = connect();
const room = await client.join('arena', 'reef');
const plain: Room = room;
const named: Room<'arena'> = room;
const x: number | undefined = room.shared.players.get(room.member)?.x;
room.listen(({ queue }) => queue.length, (length, previous = 0) => console.log(length - previous));
// @ts-expect-error the first call has no previous value
room.listen(({ queue }) => queue.length, (length, previous) => console.log(length - previous));
const stop: () => void = room.follow(({ queue, hand }) => console.log(queue.length, hand?.join(), x));
room.each(room.shared.players, (p, id) => { console.log(p.name, id.toFixed()); return () => {}; });
room.each(room.shared.queue, (p) => console.log(p.name));
const seconds: number = (1_700_000_000_000 - room.now()) / 1_000;
const unpredict: () => void = room.predict(() => room.shared.players.get(room.member), (p, { dx }) => { p.x += dx * seconds; });
console.log(room.smooth(room.shared.players.get(1))?.x);
for (const p of room.shared.players.values()) console.log(room.smooth(p).x.toFixed(), room.snapshot().queue.length);
unpredict();
room.send({ dx: 1 });
room.send(new Uint8Array(1));
room.on('message', ({ json }) => { if (json.event === 'won') console.log(json.by.toFixed()); });
const chat = await client.join('chat');
chat.send('any text');
const kind: string = 'other';
const other = await client.join(kind);
console.log(plain.shared.anything, named.shared.hand, chat.shared.topic.length, other.shared.anything);
stop();

// @ts-expect-error no such field
console.log(room.shared.player);
// @ts-expect-error no such field of a row
room.each(room.shared.players, (p) => p.nme);
// @ts-expect-error no such input
room.send({ dy: 1 });
// @ts-expect-error no such input of a step
room.predict(() => room.shared.players.get(1), (p, { dy }) => { p.x += dy; });
// @ts-expect-error no such message
room.on('message', ({ json }) => json.event === 'lost');
// @ts-expect-error no such kind
await client.join('arnea');

const shop = await client.join('stall', '', { data: { hat: 'fez' } });
// @ts-expect-error no such join data
await client.join('stall', '', { data: { cap: 'fez' } });
// @ts-expect-error it takes only requests
shop.send({ type: 'Buy' });

// @ts-expect-error: a stall has settings
await client.create('stall');
(await client.create('stall', { seats: 2 }, { name: 'mine', data: { hat: 'fez' } })).request({ type: 'Buy' });
// @ts-expect-error no such setting
await client.create('stall', { chairs: 2 });

const place = await client.join('arena') as AnyRoom;
place.on('led', () => place.follow(() => {}));
if (place.kind === 'chat') console.log(place.shared.topic);
if (place.kind === 'arena') place.send({ dx: place.shared.queue.length });
if (place.kind === 'stall') (await place.request({ type: 'Buy' })).json.toFixed();
// @ts-expect-error no such kind
console.log(place.kind === 'caht');
// @ts-expect-error not a field of that kind
if (place.kind === 'chat') console.log(place.shared.queue);
