// Joins a room of test/programs/tiles whose motto is too large, and digs. No step has a timeout: the caller has one.
//   node tiles.mjs URL
import assert from 'node:assert/strict';
import { connect } from '../client/limpet.js';

const client = connect(process.argv[2]);
const room = await client.join('tiles', 'one', { timeout: 600_000 });
const { reason, text } = await new Promise((resolve) => { room.once('error', resolve); });
assert.equal(reason, 'bad_state');
assert.match(text, /^World\.Motto is too large/);
const { shared } = room;
assert.deepEqual([shared.motto, shared.digs, shared.flat.length, shared.fog.length], [null, 2, 90_000, 90_000]);
assert.ok(shared.grid.flat().every((tile, i) => tile.height === i && (i === 89_999 || shared.flat[i] === i % 7)));

room.send('quiet');
await new Promise((resolve) => { room.follow(() => { if (shared.digs === 3) resolve(); }); });
assert.deepEqual([shared.motto, shared.flat[89_999], shared.fog[89_999], shared.grid[299][299].kind], ['quiet', -3, true, 'hole']);
client.close();
