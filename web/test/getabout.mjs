// How players of the arena get about in tests: by keys and by mouse, as people do. A busy machine draws few frames a
// second and is long in telling what it has drawn, so here the page itself steers, and tests wait for what comes of it.
import assert from 'node:assert/strict';

export const PATIENCE = 60_000;

/**
 * Asks the page until what it answers is fine.
 * @param {string} what @param {import('playwright-core').Page} page @param {(arg: any) => unknown} fn @param {any} [arg]
 */
export async function until(what, page, fn, arg, ms = PATIENCE) {
  try {
    await page.waitForFunction(fn, arg, { timeout: ms, polling: 50 });
  } catch (err) {
    const seen = await page.evaluate(() => {
      const { state, inputs, me, epoch, host, players, events } = window.limpetDemo;
      return JSON.stringify({ state, inputs, me, epoch, host, players, events: events.slice(-9) });
    }).catch(String);
    throw new Error(`${what}: not within ${ms} ms (${err.message.split('\n')[0]}); the page has ${seen}`, { cause: err });
  }
}

/** @param {import('playwright-core').Page} page */
export const look = (page) => page.evaluate(() => ({ ...window.limpetDemo, events: window.limpetDemo.events.length }));

/** Walks by a key towards the middle until something has happened. Returns how far its page saw it go until then. */
export async function walkWhile(page, something) {
  const from = (await look(page)).me, key = from.x > 800 ? 'ArrowLeft' : 'ArrowRight';
  await page.keyboard.down(key);
  await something();
  const { me } = await look(page);
  await page.keyboard.up(key);
  return Math.abs(me.x - from.x);
}

/** Walks until another page has seen it. */
export async function isSeenMoving(name, page, watcher) {
  const x = await watcher.evaluate((n) => window.limpetDemo.players.find((p) => p.name === n).x, name);
  await walkWhile(page, () => until(`${name} is seen moving`, watcher,
    ([n, was]) => Math.abs(window.limpetDemo.players.find((p) => p.name === n).x - was) > 120, [name, x]));
}

/** Follows the mouse towards a place, until what is wanted of it is so. */
async function follow(page, place, isSo) {
  const water = await page.evaluate(() => {
    for (let y = innerHeight / 2; ; y += 10) if (document.elementFromPoint(innerWidth / 2, y)?.id === 'pool') return { x: innerWidth / 2, y };
  });
  await page.mouse.move(water.x, water.y);
  await page.mouse.down();
  for (const end = Date.now() + PATIENCE; !await page.evaluate(isSo, place);) {
    assert.ok(Date.now() < end, `swam to ${JSON.stringify((await look(page)).me)}, wanted ${JSON.stringify(place)}`);
    const { x, y } = await page.evaluate((to) => {
      const { me, screen } = window.limpetDemo;
      const at = screen({ x: to.x + (to.x - me.x) / 2, y: to.y + (to.y - me.y) / 2 }); // beyond it, as the tide may pull
      return { x: Math.min(Math.max(at.x, 1), innerWidth - 2), y: Math.min(Math.max(at.y, 1), innerHeight - 2) };
    }, place);
    await page.mouse.move(x, y);
  }
  await page.mouse.up();
}

/** Gathers shells until the score is at least that. */
export async function gather(page, score) {
  while ((await look(page)).me.score < score) {
    const nearest = await page.evaluate(() => {
      const { me, shells } = window.limpetDemo;
      return shells.toSorted((a, b) => Math.hypot(a.x - me.x, a.y - me.y) - Math.hypot(b.x - me.x, b.y - me.y))[0];
    });
    await follow(page, nearest, ({ x, y }) => !window.limpetDemo.shells.some((s) => s.x === x && s.y === y));
  }
}

/** Sits down on a rock, where the tide moves nobody. It may sweep one away on the way there: then it is tried again. */
export async function settle(page, rock) {
  const [x, y] = await page.evaluate((i) => window.limpetDemo.rocks[i], rock);
  for (let clings = false; !clings;) {
    await follow(page, { x, y }, (to) => { const { me } = window.limpetDemo; return Math.hypot(me.x - to.x, me.y - to.y) < 35; });
    clings = await page.waitForFunction(() => {
      const { me, inputs } = window.limpetDemo;
      return me.clings && inputs.kept === 0;
    }, null, { timeout: 10_000, polling: 50 }).then(() => true, () => false);
  }
}
