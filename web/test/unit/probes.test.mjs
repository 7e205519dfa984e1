import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Clock, harness, say } from './gateway.mjs';

const FIREFOX = 'Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0';
const CHROME = 'Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36';

const gatewayAnswers = async () => ({ json: async () => ({ protocol: 'limpet.v1', allowed: true }) });
const fails = async () => { throw new TypeError('NetworkError'); };
const badGateway = async (url, { mode }) => (mode === 'no-cors' ? {} : fails()); // a load balancer's 502 has no CORS header
const hangs = () => new Promise(() => {});

/** A page whose gateway comes and goes. `up` and `down` answer its plain requests. */
async function page(t, { agent = FIREFOX, up = gatewayAnswers, down = fails, running = true, ...options } = {}) {
  const clock = new Clock(), { env } = clock, p = { running, up, requests: 0, sockets: [] };
  const given = { origin: 'https://play.example', navigator: { userAgent: agent }, fetch: (...args) => { p.requests++; return (p.running ? p.up : down)(...args); } };
  const before = Object.getOwnPropertyDescriptors(globalThis);
  for (const [name, value] of Object.entries(given)) Object.defineProperty(globalThis, name, { value, configurable: true });
  t.after(() => { for (const name in given) if (before[name]) Object.defineProperty(globalThis, name, before[name]); else delete globalThis[name]; });

  let delay = 0, failedAt = 0; // as Firefox keeps them for an address
  class Socket {
    protocol = 'limpet.v1';
    constructor() {
      p.sockets.push(this);
      if (clock.time > failedAt + delay + 60_000) delay = 0;
      this.timer = env.setTimeout(() => this.connect(), agent === FIREFOX ? Math.max(0, failedAt + delay - clock.time) : 0);
    }
    connect() {
      [delay, failedAt] = [p.running ? 0 : Math.min(delay * 1.5 || 400, 60_000), clock.time];
      if (!p.running) return this.onclose({ code: 1006 });
      this.onopen({});
      this.onmessage({ data: say.welcome({ heartbeat: 1e9 }).buffer });
    }
    close() { env.clearTimeout(this.timer); }
  }
  const { client } = await harness({ clock, WebSocket: Socket, ...options });
  await clock.pass(20_000);
  /** Stops the gateway for a time, and returns how long after its start the page is connected. */
  p.outage = async (ms) => {
    p.running = false;
    client.drop();
    await clock.pass(ms);
    p.running = true;
    const from = clock.time;
    while (client.state !== 'open' && clock.time - from < 300_000) await clock.pass(100);
    const waited = clock.time - from;
    await clock.pass(20_000);
    return waited;
  };
  return Object.assign(p, { client, clock });
}

for (const [name, down] of Object.entries({ 'a closed port': fails, 'a load balancer': badGateway, silence: hangs })) {
  test(`Firefox is back within the maximum backoff after any outage behind ${name}`, async (t) => {
    const p = await page(t, { down });
    for (const seconds of [20, 60, 90, 150, 200, 600, 3_600]) {
      const waited = await p.outage(seconds * 1_000);
      assert.ok(waited <= 10_000, `${waited} ms after ${seconds} s`);
    }
  });
}

test('so is a page that was loaded during the outage', async (t) => {
  const p = await page(t, { running: false });
  assert.ok(await p.outage(130_000) <= 10_000);
});

test('a restart costs no request more, and little time', async (t) => {
  const p = await page(t);
  assert.equal(await p.outage(500), 500);
  assert.equal(p.requests, 1);
});

test('other browsers send no request', async (t) => {
  const p = await page(t, { agent: CHROME });
  assert.ok(await p.outage(150_000) <= 5_000);
  assert.equal(p.requests, 0);
});

for (const [name, up] of Object.entries({ 'is blocked': fails, 'gets a web page': async () => ({ json: fails }), 'is swallowed': hangs })) {
  test(`where the request ${name} and WebSockets work, nothing waits for it`, async (t) => {
    const p = await page(t, { up, down: up });
    assert.ok(await p.outage(20_000) <= 5_000);
    assert.equal(p.sockets.length, 1 + 9, 'one at each attempt');
  });
}

test('a request that stops working does not keep the page out', async (t) => {
  const p = await page(t);
  p.up = fails;
  assert.ok(await p.outage(20_000) <= 20_000);
  assert.ok(await p.outage(20_000) <= 5_000, 'and is not used again');
});

test('a client that is closed while it waits for an answer asks for no token and opens nothing', async (t) => {
  let answer, tokens = 0;
  const p = await page(t, { down: () => new Promise((resolve) => { answer = resolve; }), token: () => `${++tokens}` });
  p.running = false;
  p.client.drop();
  while (!answer) await p.clock.pass(100);
  const before = [p.sockets.length, tokens];
  p.client.close();
  answer(gatewayAnswers());
  await p.clock.pass(60_000);
  assert.deepEqual([p.sockets.length, tokens], before);
});
