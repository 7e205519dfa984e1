// Checks of what the pages of all templates have in common.
import assert from 'node:assert/strict';
import { fits } from './touch.mjs';

/** An init script: while window.cut is set, the game's connections fail. */
export function breakable() {
  window.sockets = [];
  window.WebSocket = class extends WebSocket {
    constructor(url, protocol) {
      super(url, protocol);
      if (protocol !== 'limpet.v1') return;
      window.sockets.push(this);
      if (window.cut) this.close();
    }
  };
}

/** The page shows that its connection is silent, or that it is reconnecting, for as long as it is. @param {import('playwright-core').Page} page */
export async function reconnects(page) {
  await page.locator('#status').waitFor({ state: 'hidden' });
  await page.evaluate(() => { window.cut = true; for (const s of window.sockets) s.onmessage = null; });
  await page.locator('#status').getByText('Weak connection').waitFor();
  await page.evaluate(() => { for (const s of window.sockets) s.close(); });
  await page.locator('#status').getByText('Reconnecting').waitFor();
  await page.evaluate(() => { window.cut = false; });
  await page.locator('#status').waitFor({ state: 'hidden' });
}

/** At 390 pixels, the stage fills the width and nothing sticks out. @param {import('playwright-core').Page} page */
export async function fitsAPhone(page) {
  const before = page.viewportSize();
  await page.setViewportSize({ width: 390, height: 760 });
  const stage = await page.locator('main').boundingBox();
  assert.ok(stage.width > 340 && stage.y + stage.height < 760, `the stage is at ${JSON.stringify(stage)}`);
  assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 390);
  await page.setViewportSize(before);
}

/** An operator closes the page's room. @param {import('playwright-core').Page} page @param {string} name of the game */
export async function joinsAgain(page, name) {
  await fits(page, name);
  const { nodes } = await (await fetch(new URL('dev/status', page.url()))).json();
  const room = await page.evaluate(() => Object.values(sessionStorage).map((text) => JSON.parse(text).room).find(Boolean));
  const order = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify({ room, reason: 'For repairs.' }) };
  assert.ok((await fetch(`${nodes.find((n) => n.role === 'gateway').ops}/v1/close`, order)).ok);
  await page.getByText('For repairs.').waitFor();
  await fits(page, `${name}-ended`);
  await Promise.all([page.waitForEvent('load'), page.getByRole('button', { name: 'Join again' }).click()]);
  await page.waitForSelector('#players .me');
}

/** Taps or clicks a point of the field. @param {import('playwright-core').Page} page @param {'touchscreen' | 'mouse'} by */
export async function tap(page, by, x, y) {
  const field = await page.locator('main').boundingBox(), scale = field.width / 600;
  const at = [field.x + x * scale, field.y + y * scale];
  await (by === 'mouse' ? page.mouse.click(...at) : page.touchscreen.tap(...at));
}
