// The playground in a real browser: two players at one table, each with what it alone sees.
import assert from 'node:assert/strict';
import { visit } from './visit.mjs';

const PATIENCE = 60_000;

/** @param {import('playwright-core').Browser} browser @param {string} base @param {(page: any, name: string) => Promise<void>} shot */
export async function playsInPlayground(browser, base, shot) {
  const errors = [], page = await (await browser.newContext({ viewport: { width: 1400, height: 900 } })).newPage();
  page.setDefaultTimeout(PATIENCE);
  page.on('pageerror', (err) => errors.push(err.stack ?? String(err)));
  page.on('console', (m) => { if (m.type() === 'error' && /Content Security/.test(m.text())) errors.push(m.text()); });
  await visit(page, new URL('playground/', base).href);
  await page.selectOption('#kind', 'cards');
  await page.fill('#room', `test-${Date.now().toString(36)}`);
  for (const name of ['Ann <i>', 'Bob']) {
    await page.fill('#user', name);
    await page.fill('#data', JSON.stringify({ name }));
    await page.click('#join button');
  }
  const players = page.locator('.player[data-state=joined]'), [ann, bob] = [players.nth(0), players.nth(1)];
  const hand = (player) => player.locator('.tree li', { hasText: /^hand/ }).first();
  await hand(bob).filter({ hasText: /^hand\s*\d.*visible only to you/s }).waitFor();
  const dealt = await Promise.all([ann, bob].map((player) => hand(player).innerText()));
  assert.notEqual(dealt[0], dealt[1], 'both see the same hand');
  assert.equal(await page.locator('.user h2').first().innerText(), 'Ann <i>'); // by a token
  assert.match(await ann.locator('.tree').innerText(), /"Ann <i>"/);

  // A player draws a card in its turn, which passes the turn on. So its second input fails.
  assert.equal(await ann.getByLabel('Input', { exact: true }).inputValue(), '{"type":"Draw"}');
  for (const player of [ann, bob]) {
    await player.locator('.composer .strong').click();
    await player.locator('.sent li', { hasText: /"type":"Draw".*(applied .* durable |not your turn)/s }).waitFor();
    await player.locator('.sent button[title="Send again"]').click();
    await player.locator('.sent li', { hasText: /failed: it is not your turn/ }).first().waitFor();
  }
  await page.locator('.tree li', { hasText: /^hand\s*[6-9]/ }).first().waitFor();
  await bob.getByLabel('Input', { exact: true }).fill('{}');
  await bob.getByText('Request', { exact: true }).click();
  await bob.locator('.sent .bad', { hasText: 'do not accept requests' }).waitFor();
  await shot(page, 'playground');

  // This kind takes no spectators.
  await page.click('#spectate');
  const refused = page.locator('.player', { has: page.locator('.notice', { hasText: 'spectator' }) });
  await refused.getByText('Leave', { exact: true }).click();

  // The table moves to another host, as in a deploy, and then that one dies.
  const host = page.locator('#nodes li', { has: page.locator('.here i:nth-child(2)') });
  const moves = bob.locator('.heard [data-event=moved]');
  await host.getByText('Drain').click();
  await moves.first().waitFor();
  await page.waitForFunction((n) => document.querySelector('#note').textContent.startsWith(`${n}: `), await moves.first().innerText().then(hostIn('from')));
  await host.filter({ hasText: await moves.first().innerText().then(hostIn('host')) }).getByText('Kill').click();
  await moves.nth(1).waitFor();
  await page.reload();
  await hand(bob).filter({ hasText: /visible only to you/ }).waitFor();
  await page.setViewportSize({ width: 390, height: 844 });
  await shot(page, 'playground-phone');
  await page.waitForFunction(() => document.querySelectorAll('#nodes li[data-state=up]').length === 4);
  assert.deepEqual(errors, []);
  await page.context().close();
}

/**
 * In the world template, a user is in two rooms, and offers a trade that waits for the other.
 * @param {import('playwright-core').Page} page in the playground
 */
export async function tradesInPlayground(page) {
  const join = async (user, kind) => {
    await page.fill('#user', user);
    await page.selectOption('#kind', kind);
    await page.click('#join button');
    const room = page.locator('.user', { has: page.locator('h2', { hasText: user }) }).locator('.player[data-state=joined]', { has: page.locator('.title', { hasText: kind }) });
    await room.waitFor();
    return room;
  };
  const ann = await join('ann', 'profile'), bob = await join('bob', 'profile');
  await join('ann', 'harbor');
  assert.deepEqual(await page.locator('.user h2, .title').allInnerTexts(), ['ann', 'profile/ann', 'harbor/one', 'bob', 'profile/bob']);
  await ann.getByLabel('Input', { exact: true }).fill('{"type":"Propose","to":"bob","give":{"shells":1}}');
  await ann.locator('.composer .strong').click();
  await ann.locator('[data-step=deferred]', { hasText: 'Offer → profile/bob' }).waitFor();
  await ann.getByText('awaits 1 outcome from profile/bob').waitFor();
  await bob.locator('[data-step=received]', { hasText: 'Offer ← profile/ann' }).waitFor();
  await bob.getByText(/next alarm in \d+ s · owes 1 deferred response/).waitFor();
  assert.equal(await bob.locator('[data-step=received]', { hasText: 'Offer' }).count(), 1);
}

/** Returns what finds a host's name in an event. @param {string} field */
const hostIn = (field) => (text) => text.match(new RegExp(`"${field}":(?:{"host":)?"([^#"]*)`))[1];
