// The work of world.go and large.go with @colyseus/schema: node schema.mjs WORK ENTITIES CLIENTS TICKS prints
// what a tick costs.
import { schema, t, Decoder, Encoder, StateView } from '@colyseus/schema';

const [work, entities, clients, ticks] = process.argv.slice(2).map((x) => (/^\d+$/.test(x) ? Number(x) : x));

let dice = 7;
const draw = () => {
  dice ^= dice << 13;
  dice ^= dice >>> 17;
  dice ^= dice << 5;
  return (dice >>> 0) / 2 ** 32;
};

// A number of 32 bits is the smallest that holds a place in the world to 1/32.
const Entity = schema({
  x: t.float32(), y: t.float32(), vx: t.float32(), vy: t.float32(), angle: t.float32(),
  health: t.uint8(), name: t.string(), step: t.uint32(),
}, 'Entity');
const Row = schema({ a: t.float32(), b: t.float32(), c: t.float32(), d: t.float32() }, 'Row');
const Seen = schema({ entities: t.map(Entity) }, 'Seen');
const Near = schema({ entities: t.map(Entity).view() }, 'Near');
const Table = schema({ entities: t.map(Row) }, 'Table');
const Farm = schema({ name: t.string(), gold: t.number(), crops: t.array('number'), store: t.map('number') }, 'Farm');
const Line = schema({ text: t.string(), n: t.number() }, 'Line');
const Farms = schema({ farms: t.map(Farm) }, 'Farms');
const Lines = schema({ lines: t.array(Line) }, 'Lines');

Encoder.BUFFER_SIZE = 1 << 20; // it grows, but says so
const state = new { moving: Seen, near: Near, decode: Table, farms: Farms, lines: Lines, scroll: Lines }[work](), all = [];
const line = (n) => new Line().assign({ text: `line ${n}`, n });
for (let i = 0; state.lines && i < entities; i++) state.lines.push(line(i));
for (let i = 0; state.farms && i < entities; i++) {
  const f = new Farm().assign({ name: `farm ${i}`, gold: i });
  f.crops.push(1, 2, 3, 4);
  ['rye', 'oats', 'hay'].forEach((crop, n) => f.store.set(crop, n + 1));
  state.farms.set(String(i), f);
  all.push(f);
}
for (let i = 0; state.entities && i < entities; i++) {
  const e = work === 'decode'
    ? new Row().assign({ a: 4000 * draw(), b: 4000 * draw(), c: 4000 * draw(), d: 4000 * draw() })
    : new Entity().assign({ x: 4000 * draw(), y: 4000 * draw(), vx: 0, vy: 0, angle: 0, health: 100, name: `bot ${i}`, step: 0 });
  state.entities.set(String(i + 1), e);
  all.push(e);
}
const steps = Float64Array.from({ length: 4096 }, () => 8 * draw() - 4);
let at = 0;
const step = () => steps[at = (at + 1) % steps.length];

const encoder = new Encoder(state);
const decoder = new Decoder(new Table());
const whole = encoder.encodeAll();
if (work === 'decode') decoder.decode(whole.slice());
encoder.discardChanges();

const move = () => {
  for (const e of all) {
    e.x += steps[at];
    e.y += steps[at + 1];
    at = (at + 2) % 4096;
  }
};

/** Each client has what is within 600 of its own entity, and lets it go a tenth beyond. */
const views = Array.from({ length: clients }, (_, i) => ({ view: new StateView(), eye: all[i], sees: new Uint8Array(entities) }));
const look = ({ view, eye, sees }) => {
  const { x, y } = eye;
  for (let i = 0; i < all.length; i++) {
    const e = all[i], dx = e.x - x, dy = e.y - y, away = dx * dx + dy * dy;
    if (sees[i] ? away > 660 * 660 : away <= 600 * 600) {
      sees[i] = 1 - sees[i];
      if (sees[i]) view.add(e);
      else view.remove(e);
    }
  }
};

const states = [];
if (work === 'decode') {
  for (let i = 0; i < ticks; i++) {
    for (const e of all) {
      e.a += step();
      e.b += step();
      e.c += step();
      e.d += step();
    }
    states.push(encoder.encode().slice());
    encoder.discardChanges();
  }
}

const encode = () => {
  const { length } = encoder.encode();
  encoder.discardChanges();
  return length;
};

/** Returns a tick that makes ten changes. */
const changing = (change) => () => {
  for (let i = 0; i < 10; i++) change(Math.floor(draw() * entities));
  return encode();
};

let turn = 0;
const tick = {
  moving() {
    move();
    return encode();
  },
  farms: changing((i) => {
    const f = all[i];
    f.gold++;
    f.crops[1]++;
    f.store.set('rye', f.store.get('rye') + 1);
  }),
  lines: changing((i) => state.lines[i].n++),
  scroll: changing(() => {
    state.lines.push(line(entities + turn++));
    state.lines.shift();
  }),
  near() {
    move();
    views.forEach(look);
    const it = { offset: 0 };
    encoder.encode(it);
    const all = it.offset;
    let length = 0;
    for (const { view } of views) length += encoder.encodeView(view, all, it).length;
    encoder.discardChanges();
    return length;
  },
  decode() {
    const bytes = states[turn++ % ticks];
    decoder.decode(bytes);
    return bytes.length;
  },
}[work];

for (let i = 0; i < ticks; i++) tick();
const before = process.cpuUsage();
let bytes = 0;
for (let i = 0; i < ticks; i++) bytes += tick();
const { user, system } = process.cpuUsage(before);
console.log(JSON.stringify({ us: (user + system) / ticks, bytes: bytes / ticks }));
