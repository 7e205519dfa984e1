// The console before somebody whose cluster breaks, on a laptop and on a telephone: waits until it names the state
// and says what to do on the first screen, and takes a picture of each. test/e2e/console drives it:
//   node states.mjs URL FOLDER NAME CODE    says "open", and waits until its input ends before it looks for the state
import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { launch } from './chromium.mjs';
import { visit } from './visit.mjs';

const [url, folder, name, code] = process.argv.slice(2);
const PATIENCE = 60_000;
const SCREENS = { 1400: { width: 1400, height: 900 }, 390: { width: 390, height: 844 } };

mkdirSync(folder, { recursive: true });
const browser = await launch();

async function open(viewport) {
  const page = await (await browser.newContext({ viewport, hasTouch: viewport.width < 500 })).newPage();
  page.setDefaultTimeout(PATIENCE);
  await visit(page, url);
  await page.waitForFunction(() => document.querySelectorAll('#hosts tbody tr').length === 3 && document.querySelectorAll('#gateways tbody tr').length === 2);
  return page;
}

/** Holds what the first screen says against what somebody needs to know. */
async function judge(page, width) {
  const problem = page.locator(`#problems li[data-code="${code}"]`);
  await problem.waitFor().catch(async () => {
    await page.screenshot({ path: join(folder, `${name}-${width}-failed.png`) });
    assert.fail(`the page does not name ${code}; it says: ${await page.locator('.verdict').innerText()}`);
  });
  await page.waitForTimeout(1500); // the rest of the page follows a second later
  await page.screenshot({ path: join(folder, `${name}-${width}.png`) });
  const title = await problem.locator('.title').innerText(), advice = problem.locator('.do');
  assert.ok(title.length > 10 && (await advice.innerText()).length > 10, `${code} is named "${title}", without what to do`);
  if (name.startsWith('build-')) assert.match(await problem.innerText(), /after new build/);
  const box = await advice.boundingBox(), screen = page.viewportSize();
  assert.ok(box && box.y + box.height <= screen.height, `what to do about ${code} is below the first screen of ${width} pixels`);
  assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= window.innerWidth), `the page is wider than ${width} pixels`);
  for (const table of ['#hosts', '#gateways']) {
    const fits = await page.locator(table).evaluate((t) => t.parentElement.scrollWidth <= t.parentElement.clientWidth);
    assert.ok(fits, `the buttons of ${table} are cut off at ${width} pixels`);
  }
  assert.notEqual(await page.evaluate(() => document.body.dataset.state), 'ok');
}

try {
  const pages = [];
  for (const [width, viewport] of Object.entries(SCREENS)) pages.push([await open(viewport), width]);
  console.log('open');
  await new Promise((broken) => { process.stdin.on('end', broken).resume(); });
  await Promise.all(pages.map(([page, width]) => judge(page, width)));
} catch (err) {
  console.error(String(err.message ?? err));
  process.exitCode = 1;
} finally {
  await browser.close();
}
