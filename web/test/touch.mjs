// A small phone, and what fingers do on it.
import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { visit } from './visit.mjs';

/** Opens a page on a new device, and collects its errors. */
export async function openPhone(browser, url, errors) {
  const context = await browser.newContext({ viewport: { width: 390, height: 600 }, hasTouch: true, isMobile: true });
  context.setDefaultTimeout(60_000);
  context.on('weberror', (e) => errors.push(e.error().stack));
  const page = await context.newPage();
  await visit(page, url);
  return page;
}

/** Presses a button twice, so quickly that the browser reports a double tap. */
export const doubleTap = (page, selector) => page.locator(selector).first().dblclick();

/** Presses a button, and again before the server can have answered. The browser reports two single taps. */
export async function tapTwice(page, selector) {
  const button = page.locator(selector).first();
  await button.evaluate((b) => b.addEventListener('click', () => setTimeout(() => b.click()), { once: true }));
  await button.tap();
}

/** Takes a screenshot, if LIMPET_SHOTS names a folder for it. */
export async function shoot(page, name) {
  const folder = process.env.LIMPET_SHOTS;
  if (!folder) return;
  mkdirSync(folder, { recursive: true });
  await page.screenshot({ path: join(folder, `phone-${name}.png`) });
}

/** Checks that no text is cut off or sticks out at the widths of small phones, and takes screenshots. */
export async function fits(page, name) {
  const before = page.viewportSize();
  for (const width of [320, 390]) {
    await page.setViewportSize({ width, height: 700 });
    await shoot(page, `${name}-${width}`);
    const cut = await page.locator('p, li, button, h1, #room-name, #pools').evaluateAll((all, most) => all
      .filter((e) => e.checkVisibility() && (e.getBoundingClientRect().right > most || e.scrollWidth > e.clientWidth + 1))
      .map((e) => e.id || e.textContent), width);
    assert.deepEqual(cut, [], `${name} at ${width} px`);
  }
  await page.setViewportSize(before);
}
