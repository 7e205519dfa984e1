// The console and the playground on a phone, in the world template, whose players have names and logins.
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { doubleTap, openPhone, shoot, tapTwice } from './touch.mjs';

const LATENCY_MS = 200;
const shows = (page, selector, hasText) => page.locator(selector, { hasText }).first().waitFor();

/** A moderator finds a player by her login, and then sees her name in every step of a ban. */
export async function consoleNamesPlayers(browser, url, errors) {
  const own = [], player = await openPhone(browser, url, own), login = `ann${Date.now()}`;
  await player.getByRole('button', { name: 'Sign in with Pretend' }).tap();
  await player.getByLabel('Name', { exact: true }).fill(login);
  await player.getByRole('button', { name: 'Sign in', exact: true }).tap();
  await player.locator('#travel').waitFor();
  const name = await player.locator('#name', { hasText: /\w \w/ }).innerText();

  const { nodes } = await (await fetch(new URL('dev/status', url))).json();
  const page = await openPhone(browser, `${nodes.find((n) => n.role === 'gateway').ops}/console/#players`, errors);
  const orders = [];
  await page.route('**/v1/**', async (route) => {
    orders.push(new URL(route.request().url()).pathname);
    await sleep(LATENCY_MS);
    await route.continue();
  });
  await page.fill('#player', login);
  await page.press('#player', 'Enter');
  const found = page.locator('#results li', { hasText: login });
  await found.locator('a', { hasText: name }).waitFor();
  await shoot(page, 'console-search');
  await found.locator('a').tap();

  await Promise.all([page.waitForEvent('download'), tapTwice(page, '#player-orders button:text("Export data")')]);
  await doubleTap(page, '#player-orders button:text("Ban")');
  await shows(page, '#ask[open] #ask-title', name);
  await page.fill('#ask input', 'あ'.repeat(100));
  await page.tap('#ask-ok');
  assert.match(await page.locator('#ask[open] input').evaluate((field) => field.validationMessage), /About 66 /);
  await page.fill('#ask input', 'spam');
  await shoot(page, 'console-ban');
  await doubleTap(page, '#ask-ok');
  await shows(page, '#toast', 'is banned');
  assert.deepEqual(orders.filter((path) => /\/(ban|export-user)$/.test(path)), ['/v1/data/export-user', '/v1/ban']);

  await page.goto(page.url().replace(/#.*/, '#history?players=true'));
  await page.reload(); // it forgets the names
  await page.selectOption('#history-form select', 'true');
  await page.tap('#history-form button');
  await shows(page, '#events a', name);
  await shoot(page, 'console-events');
  await page.goto(page.url().replace(/#.*/, '#players'));
  await page.locator('#bans tr', { hasText: name }).scrollIntoViewIfNeeded();
  await shoot(page, 'console-bans');
  await page.locator('#bans tr', { hasText: name }).getByText('Unban').tap();
  await shows(page, '#ask[open] #ask-title', name);
  await page.tap('#ask-ok');
  await shows(page, '#toast', 'no longer banned');
  await Promise.all([page, player].map((p) => p.context().close()));
  errors.push(...own.filter((err) => !err.startsWith('LimpetError: banned'))); // the refused join stops her page's script
}

/** Each kind can be joined as the form proposes, or is marked. */
export async function playgroundProposesJoins(browser, url, errors) {
  const page = await openPhone(browser, new URL('playground/', url).href, errors);
  await page.locator('#kind option').first().waitFor({ state: 'attached' });
  const kinds = await page.locator('#kind option').evaluateAll((all) => all.map((o) => ({ name: o.value, marked: o.text !== o.value })));
  assert.deepEqual(kinds.filter((k) => !k.marked).map((k) => k.name), ['harbor', 'profile', 'ranked', 'ranks', 'reef']);
  assert.equal(await page.inputValue('#kind'), 'harbor');
  await page.selectOption('#kind', 'duel');
  await shows(page, '#kind-hint', 'Only the backend');
  await shoot(page, 'playground-duel');

  for (const { name } of kinds.filter((k) => !k.marked)) {
    await page.selectOption('#kind', name);
    await page.tap('#join button');
    await page.locator('#join button:enabled').first().waitFor();
    assert.equal((await page.locator('.player .notice').allTextContents()).join(''), '', name);
    assert.ok((await page.locator('.player .title').last().textContent()).startsWith(name));
    if (name === 'profile') {
      await page.getByLabel('Input', { exact: true }).fill('{"type":"SetName","name":"x"}');
      await page.locator('.composer .strong').press('Enter'); // the first state may move the button from under a tap
      await page.locator('.sent li', { hasText: 'SetName' }).locator('.bad', { hasText: 'refused: ' }).scrollIntoViewIfNeeded();
      await shoot(page, 'playground-refusal');
    }
    while (await page.locator('.player').count() > 0) await page.getByText('Leave', { exact: true }).first().tap();
  }
  await page.context().close();
}
