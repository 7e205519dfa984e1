// A moderator of the world template under serve finds a player, bans her and lifts the ban.
import assert from 'node:assert/strict';
import { appendFileSync } from 'node:fs';

const TOKEN = 'the-token-of-a-moderator';

/**
 * @param {import('playwright-core').Browser} browser
 * @param {{url: string, at: string, tokenFile: string}} server its page, its console, and its tokens
 */
export async function moderates(browser, { url, at, tokenFile }) {
  appendFileSync(tokenFile, `moderate ${TOKEN} mia\n`);
  const [page, player] = [await browser.newPage(), await browser.newPage()], faults = [];
  for (const tab of [page, player]) tab.setDefaultTimeout(120_000);
  page.on('pageerror', (err) => faults.push(err.stack));
  page.on('response', (response) => { if (response.status() === 403) faults.push(response.url()); });
  const shows = (where, text) => page.locator(where, { hasText: text }).first().waitFor();
  await player.goto(url);
  await player.locator('#shells', { hasText: /[1-9]/ }).waitFor();
  const name = await player.innerText('#name');

  await page.goto(at);
  await page.fill('#ask input', 'wrong');
  await page.click('#ask-ok');
  await shows('#ask[open]', 'not valid');
  await page.fill('#ask input', TOKEN);
  await page.click('#ask-ok');
  await shows('#results-title', 'Recent players');
  await page.fill('#player', name);
  await page.press('#player', 'Enter');
  await shows('#results-title', name);
  await page.click('#results a');
  await shows('#player-name', name);
  await shows('#player-events', 'connected from (hidden)');
  assert.deepEqual(await page.locator(':is(nav, main) :is(a, button):visible').allTextContents(), ['Players', 'Find', 'Kick', 'Ban', 'Show']);
  assert.doesNotMatch(await page.content(), /127\.0\.0\.1|address~/);

  await page.click('#player-orders button:text("Ban")');
  await page.click('#ask-ok');
  await shows('#player-places', 'Not online');
  await shows('#player-events', 'mia requested: ban');
  await page.click('#bans tr:has-text("mia") button');
  await page.click('#ask-ok');
  await shows('#player-events', 'mia requested: unban');
  assert.deepEqual(faults, []);
}
