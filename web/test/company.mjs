// The demo's bots, as a visitor with a narrow phone meets them.
import assert from 'node:assert/strict';
import { look, PATIENCE, until } from './getabout.mjs';
import { visit } from './visit.mjs';

export async function hasCompany(browser, base, shot) {
  const context = await browser.newContext({ viewport: { width: 390, height: 800 } });
  const page = await context.newPage(), errors = [], pool = `golden-lagoon-${Date.now().toString(36)}`;
  page.setDefaultTimeout(PATIENCE);
  page.on('pageerror', (err) => errors.push(err));
  await visit(page, new URL(`#${pool}`, base).href);
  await page.fill('#name', 'Wilhelmina Wanda');
  await shot(page, 'lobby-phone');
  await until('four bots join', page, () => {
    const { state, players, dev } = window.limpetDemo;
    if (state === 'lobby') document.querySelector('#play:enabled')?.click();
    return dev && players.filter((p) => p.name.endsWith('(bot)')).length === 4;
  });
  await until('a bot scores', page, () => window.limpetDemo.players.some((p) => !p.mine && p.score > 0));
  await shot(page, 'bots-phone');
  const overflow = await page.evaluate(() => {
    const right = (element) => element.getBoundingClientRect().right;
    return Math.max(...[...document.querySelectorAll('#scores b')].map(right)) - Math.min(innerWidth, right(document.querySelector('#scores')));
  });
  assert.ok(overflow <= 0, `${overflow} px of a score are cut off`);

  const before = await look(page);
  await page.click('#session summary');
  await page.click('[data-break=host]');
  await until('the pool is restored', page, (epoch) => window.limpetDemo.epoch > epoch, before.epoch);
  const bots = (await look(page)).players.filter((p) => !p.mine && before.players.some(({ id }) => id === p.id));
  assert.equal(bots.length, 4);
  await until('the bots play on', page, (all) => all.every(({ id, step }) => window.limpetDemo.shared.players.get(id).step > step + 40), bots);

  await page.evaluate(async (name) => {
    const { connect } = await import('./client/limpet.js');
    await connect().join('arena', name, { data: { name: 'Bob' } });
  }, pool);
  await until('the bots leave', page, () => window.limpetDemo.players.length === 2);
  assert.deepEqual(errors, []);
  await context.close();
}
