// The JavaScript client's part in TestValuesArriveAsSent of test/integration: it prints the values that it gets from the server at
// a URL, and sends them back.
import { connect } from '../client/limpet.js';

/** Shows a value so that its type can be told. @param {string} field @param {any} x */
function show(field, x) {
  if (x instanceof Uint8Array) return `[${x.join(' ')}]`;
  if (field === 'ranks') return JSON.stringify(x instanceof Map ? [...x] : Object.entries(x));
  return field === 'blob' || field === 'at' ? x : JSON.stringify(x);
}

/** @param {string} way @param {Record<string, any>} values */
function print(way, values) {
  for (const [field, x] of Object.entries(values)) console.log(way, field, String(show(field, x)));
}

const client = connect(process.argv[2]);
const first = await client.join('sample', 'js-first');
first.on('error', () => {}); // the room asks for the tag text on its wide integers
const told = new Promise((resolve) => { first.on('message', ({ json }) => resolve(json.Values)); });
const { json: values } = await first.request({ type: 'Get' });
print('state', first.shared.values);
print('response', values);
print('message', await told);

const fromState = { ...first.shared.values, ranks: values.ranks, wait: values.wait, at: values.at };
const asBigInts = { ...values, small: -128n, odd: 2n ** 53n + 1n, least: -(2n ** 63n), most: 2n ** 64n - 1n, party: values.party.map(BigInt) };
const second = await client.join('sample', 'js', { data: { values } });
second.on('error', () => {});
second.send({ type: 'Put', values: fromState });
const echoed = await client.fetch('/echo/js', { method: 'POST', body: JSON.stringify({ type: 'Echo', values }) });
print('http', await echoed.json());
console.log((await second.request({ type: 'Report', values: asBigInts })).json);
client.close();
