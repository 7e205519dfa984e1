// One player's browser, for test/e2e/ship. Each line of input is a command, and gets a line of JSON. No step has a
// timeout: the caller has one.
//   node ship.mjs URL HASH    HASH is that of the public key of a certificate to trust
import { createInterface } from 'node:readline';
import { drawSlowly, launch } from './chromium.mjs';

const [url, trusted] = process.argv.slice(2);
const browser = drawSlowly(await launch(`--ignore-certificate-errors-spki-list=${trusted}`), 0.5);
const context = await browser.newContext({ viewport: { width: 800, height: 800 } });
context.setDefaultTimeout(0);
const page = await context.newPage();
// The page must stay open through deploys, so it does not get to see the next one. deploy.mjs tests its reloads.
await page.route(url, (route) => (route.request().isNavigationRequest() ? route.continue() : route.abort()));
const sockets = { opened: 0, closed: 0 };
page.on('websocket', (socket) => {
  sockets.opened++;
  socket.on('close', () => sockets.closed++);
});
page.on('pageerror', (err) => console.error(err));

const score = () => page.locator('#players li.me').textContent();
const state = () => page.evaluate(() => ({ ...window.observed.shared, players: [...window.observed.shared.players.values()] }));

const commands = {
  /** Loads the page. A second client of the same guest joins too, to read the room's state. */
  async open() {
    await page.goto(url);
    await score();
    await page.evaluate(async () => {
      const { connect } = await import('/client/limpet.js');
      window.observer = connect({ guest: true });
      window.observed = await window.observer.join('mygame', 'one');
    });
  },

  /** Collects coins until the game is at rest, with the coin away from the circle on which new players start. */
  async play() {
    do {
      for (const before = await score(); await score() === before; await page.waitForTimeout(200)) {
        const { coin } = await state(), field = await page.locator('canvas').boundingBox();
        await page.mouse.click(field.x + coin.x * field.width / 600, field.y + coin.y * field.height / 600);
      }
      for (let last = ''; last !== (last = JSON.stringify(await state())) || (await state()).winner;) await page.waitForTimeout(700);
    } while (await state().then(({ coin }) => Math.abs(Math.hypot(coin.x - 300, coin.y - 300) - 210) < 32));
  },

  /** Waits until the store has the room's state, by means of an input that the game ignores. */
  async save() {
    const input = await page.evaluate(() => window.observed.send('ignored'));
    await page.waitForFunction((n) => window.observed.durable >= n, input, { polling: 50 });
  },

  /** Fetches the page's scripts again, as a page does that loads one late. */
  async refetch() {
    await page.evaluate(async () => {
      const sources = [...document.scripts].map((s) => s.src).filter(Boolean);
      if (sources.length === 0) throw new Error('the page has no scripts');
      for (const source of sources) {
        const response = await fetch(source, { cache: 'no-store' });
        if (!response.ok) throw new Error(`${source}: ${response.status}`);
      }
    });
  },
};

try {
  for await (const command of createInterface({ input: process.stdin })) {
    await commands[command]();
    console.log(JSON.stringify({ ...sockets, ...await page.evaluate(() => ({
      user: window.observer.user, coin: window.observed.shared.coin, edition: window.edition, secure: location.protocol === 'https:',
    })) }));
  }
} finally {
  await browser.close();
}
