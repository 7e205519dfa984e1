// The operator of the world template under serve looks after a player, and takes each way back.
import assert from 'node:assert/strict';

const NAME = 'Zoe Seadog';
const LATER_NAME = 'Zoe Saltdog'; // which no earlier backup can have

/**
 * @param {import('playwright-core').Page} page an empty tab @param {import('playwright-core').Page} player a tab that plays
 * @param {{at: string, token: string, operate: (...args: string[]) => Promise<string>}} server its console, and its commands
 */
export async function runsTheGame(page, player, { at, token, operate }) {
  const errors = [];
  page.on('pageerror', (err) => errors.push(err.stack));
  for (const tab of [page, player]) tab.setDefaultTimeout(120_000);
  const shows = (where, text) => page.locator(where, { hasText: text }).first().waitFor();
  const click = (text, where = 'main') => page.locator(`${where} :is(a, button):visible`, { hasText: text }).first().click();
  const confirm = async (text) => { await shows('#ask[open]', text); await page.click('#ask-ok'); };
  const shoot = (name) => process.env.LIMPET_SHOTS && page.screenshot({ path: `${process.env.LIMPET_SHOTS}/${name}.png` });
  const field = (name) => page.locator(`[data-field="${name}"]`);
  const playerIs = (name) => player.locator('#name', { hasText: name }).waitFor();
  const find = async (text) => {
    await click('Live', 'nav');
    await page.fill('#player', text);
    await page.press('#player', 'Enter');
    await shows('#results-title', text);
    await page.click('#results a');
    await field('Card.Name').waitFor();
  };

  await page.goto(at);
  await page.fill('#ask input', token);
  await confirm('secrets/ops-tokens');
  assert.equal((await page.innerText('h1')).trim(), 'game');
  await shows('#figure-players b', /^1$/); // in three rooms
  await click('Players', 'nav');
  await shows('#leaderboards', 'ranks');

  await player.locator('#shells', { hasText: /[1-9]/ }).waitFor();
  const first = await player.innerText('#name');
  await find(first.toUpperCase());
  await shows('#player-places', /Online in .*harbor\//);
  const user = await page.innerText('#player-id'), room = `profile/${user}`;
  assert.deepEqual((await page.locator('#player-data form > .entries > * > :first-child').allInnerTexts()).slice(0, 2).map((text) => text.split(' ')[0]), ['Card', 'Items']);
  assert.equal(await field('Ledger.0.Cause').inputValue(), 'welcome gift');
  assert.match(await field('Ledger.0.Time').inputValue(), /^\w+ \d+, \d{4} [\d:]{8}$/);
  assert.deepEqual((await page.locator('details:has([data-field="Ledger.0.Time"]) th').allInnerTexts()).slice(0, 4), ['Time', 'Cause', 'With', 'Amount.shells']);
  await shoot('console-player');
  await field('Card.Rating').fill('many');
  await click('Review and save');
  await shows('.unsaved .why', 'Rating');
  await click('Discard');

  // Another field changes during the edit, and keeps its new value.
  await field('Card.Name').fill(NAME);
  await operate('data', 'set', room, 'Card.Rating', '1234', '--yes');
  await click('Review and save');
  await confirm(`Save 1 change to ${first} (${room})?`);
  await playerIs(NAME);
  await page.waitForFunction(() => document.querySelector('[data-field="Card.Rating"]').value === '1234');

  await click('Changes', 'nav');
  await shows('#edits li', new RegExp(`Edited.*field Card.Name.*${NAME}.* Card.Name: "${first}" → "${NAME}"`));
  await shoot('console-changes');
  await click('Undo', '#edits');
  await confirm(`${NAME} (${room})`);
  await playerIs(first);

  // The same field changes.
  await find(user.toUpperCase());
  await field('Card.Name').fill(LATER_NAME);
  await operate('data', 'set', room, 'Card.Name', 'Meanwhile', '--yes');
  await click('Review and save');
  await confirm('Save anyway');
  await playerIs(LATER_NAME);

  const inBackup = () => operate('data', 'export', room, '--from', '1ms').catch(() => '');
  while (!(await inBackup()).includes(LATER_NAME)) await page.waitForTimeout(2000);
  const backedUp = new Date().toISOString();
  await click('Changes', 'nav');
  await shows('#backup-state', 'No backup leaves this machine');
  await operate('data', 'set', room, 'Card.Name', 'Mistake', '--yes');
  await click('Restore', '#backup-state');
  await page.locator('#ask input').first().fill(room);
  await page.locator('#ask input').last().fill(backedUp);
  await confirm('restore --at TIME');
  await shows('#editor-changes', LATER_NAME);
  await page.click('#editor [data-close]');

  await player.close();
  assert.doesNotMatch(await operate('close', room), /limpet data/);
  await click('Undo', '#edits li:has-text("Closed")');
  await confirm('Bring back');
  await shows('#undo-note', '1 of 1 room changed');

  await click('Roll back to v1');
  await confirm('Players stay connected');
  await shows('#running', 'No previous build');
  await shows('#deploys', 'Rolled back from v2 to v1');
  assert.equal(await page.locator('#deploys li:has-text("Rolled back") button').count(), 0);

  // A display name is no ID, but leads to the player, who is offline by now.
  await page.goto(`${at}#players?user=mistake`);
  await shows('#player-unknown', 'No player has the ID');
  assert.deepEqual(await page.locator('#player-orders button').allTextContents(), ['Ban anyway']);
  await click('Ban');
  await confirm('affects nobody');
  await shows('#toast', 'affects nobody');
  await click('Mistake', '#results');
  await click('Delete data');
  await confirm(user);
  await shows('#find-note', 'mention');
  assert.doesNotMatch(await page.innerText('#find-note'), /\\u/);

  await click('Changes', 'nav');
  await Promise.all([shows('#running', 'A rollout is in progress'), operate('rollout', 'v2', '--canary', '0', '--watch-for', '5s')]);
  await shows('#running button', 'Roll back to v1');
  assert.deepEqual(errors, []);
}
