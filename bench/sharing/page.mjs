// Takes up states that page.go has written, as a page does, and prints what one costs: node page.mjs FILE INPUTS
// Unless INPUTS is 0, the page predicts a row, with so many inputs that the states lack.
import { readFileSync } from 'node:fs';
import { Prediction } from '../../web/client/predict.js';
import { SharedState } from '../../web/client/shared-state.js';

const file = readFileSync(process.argv[2]), states = [];
for (let at = 0; at < file.length;) {
  const length = file.readUInt32BE(at);
  states.push(new Uint8Array(file.subarray(at + 4, at += 4 + length)));
}
const [whole, ...changes] = states, state = new SharedState();
const inputs = Number(process.argv[3]);
const prediction = new Prediction(() => state.shown.entities.get(1), (row, { by }) => { row.a += by; });
let now = 0;
const take = (x) => {
  state.take(x);
  if (inputs === 0) return;
  prediction.take(0, now += 50);
  prediction.view(now);
};
take(whole);
for (let n = 1; n <= inputs; n++) prediction.sent(n, { by: 1 }, now);
for (const x of changes) take(x);
const before = process.cpuUsage();
let bytes = 0;
for (const x of changes) {
  take(x);
  bytes += x.length;
}
const { user, system } = process.cpuUsage(before);
console.log(JSON.stringify({ us: (user + system) / changes.length, bytes: bytes / changes.length }));
