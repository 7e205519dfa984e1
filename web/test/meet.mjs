// Two players meet in the demo, in a real browser, and one sees the other move. No step has a timeout: the caller has one.
//   node meet.mjs URL
import { drawSlowly, launch } from './chromium.mjs';
import { visit } from './visit.mjs';

const browser = drawSlowly(await launch(), 0.5);

/** @param {import('playwright-core').Page} page @param {(arg: any) => unknown} isSo @param {any} [arg] */
const until = (page, isSo, arg) => page.waitForFunction(isSo, arg, { polling: 50 });

/** @param {string} name */
async function join(name) {
  const page = await (await browser.newContext({ viewport: { width: 640, height: 480 } })).newPage();
  page.setDefaultTimeout(0);
  page.on('pageerror', (err) => { console.error(err); process.exitCode = 1; });
  await visit(page, new URL('#meet', process.argv[2]).href);
  await page.fill('#name', name);
  await until(page, () => {
    const { state, me } = window.limpetDemo;
    if (state === 'lobby') document.querySelector('#play:enabled')?.click(); // again, if a busy cluster refused
    return state === 'joined' && me;
  });
  console.log(`${name} has joined`);
  return page;
}

try {
  const ann = await join('Ann'), bob = await join('Bob');
  await until(bob, () => window.limpetDemo.players.some((p) => p.name === 'Ann' && !p.mine));
  console.log('Bob sees Ann');
  const from = await bob.evaluate(() => window.limpetDemo.players.find((p) => p.name === 'Ann').x);
  await ann.keyboard.down(from > 800 ? 'ArrowLeft' : 'ArrowRight');
  await until(ann, () => window.limpetDemo.inputs.applied > 0);
  await until(bob, (x) => Math.abs(window.limpetDemo.players.find((p) => p.name === 'Ann')?.x - x) > 120, from);
  console.log('Bob sees Ann move');
} finally {
  await browser.close();
}
