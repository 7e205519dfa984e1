// Plays the world template.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';

/** Checks the page against the types that were generated for it. */
export function checkTypes() {
  execFileSync(fileURLToPath(new URL('node_modules/.bin/tsc', import.meta.url)), ['-p', 'web', '--skipLibCheck'], { stdio: 'inherit' });
}

/**
 * A second guest chooses a name, whispers and trades. Then the first travels, meets it in a duel, and continues that in a new tab.
 * @param {import('playwright-core').Page} page @param {(err: Error) => void} failed
 */
export async function meet(page, failed) {
  const open = async (address) => {
    const tab = await page.context().newPage();
    tab.setDefaultTimeout(60_000);
    tab.on('pageerror', failed);
    await tab.goto(address);
    return tab;
  };
  const name = (tab) => tab.locator('#name').innerText(), url = page.url();
  const other = await open(`${url}?new`);
  await other.locator('#people').getByText(await name(page)).first().click();
  await other.locator('#name').click();
  await other.locator('#wanted').fill(await name(page));
  await other.getByText('Save').click();
  await other.getByText('that name is taken').waitFor();
  const chosen = `Pat ${Date.now()}`;
  await other.locator('#wanted').fill(chosen);
  await other.getByText('Save').click();
  await page.locator('#people').getByText(chosen).waitFor();
  await other.getByText('Duel to get a rank').waitFor();
  await other.getByLabel('Whisper').fill('<b>hello</b>');
  await other.getByText('Send').click();
  await page.locator('#log').getByText('<b>hello</b>').waitFor();
  await other.getByText('Offer', { exact: true }).click();
  await other.locator('#log').getByText('You offered 2 shells for 1 pearl').waitFor();
  await page.locator('#offers li', { hasText: await name(other) }).getByText('Decline').first().click();
  await other.locator('#log').getByText('it was declined').waitFor();
  assert.ok(Number(await other.locator('#shells').innerText()) >= 5, 'the shells have not come back');

  await page.getByText('To the reef').click();
  await page.getByText('To the harbor').waitFor();
  await other.locator('#presence').getByText('is at the reef').waitFor();

  await Promise.all([page, other].map((tab) => tab.getByText('Ranked duel').click()));
  await page.getByText('first to 5').waitFor();
  await other.close();
  const again = await open(url);
  await again.getByText('first to 5').waitFor();
  await page.getByText('another window').waitFor();
}
