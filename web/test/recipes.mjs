// Plays the pages of test/recipes while their host is killed. LIMPET_URL is the address of their limpet dev.
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { drawSlowly, launch } from './chromium.mjs';

const url = process.env.LIMPET_URL, browser = drawSlowly(await launch()), errors = [];

async function until(what, holds) {
  for (const end = Date.now() + 120_000; !await holds(); await sleep(200)) assert.ok(Date.now() < end, `timeout: ${what} ${errors}`);
}

/** Opens a page as a new player. */
async function open(path) {
  const page = await (await browser.newContext({ viewport: { width: 680, height: 460 } })).newPage();
  page.setDefaultTimeout(120_000);
  page.on('pageerror', (err) => errors.push(err.message));
  await page.goto(url + path);
  return page;
}

let killed = 0;

/** Kills the only host, once it runs. limpet dev starts it again. */
const crash = () => until('the host runs', async () => {
  const { nodes } = await (await fetch(`${url}dev/status`)).json();
  const { pid } = nodes.find(({ role }) => role === 'host');
  if (pid <= 0 || pid === killed) return false;
  killed = pid;
  return process.kill(pid, 'SIGKILL');
});

const numbers = async (page) => (await page.textContent('output')).match(/[\d.]+/g)?.map(Number) ?? [0];
const picture = (page) => page.$eval('canvas', (canvas) => canvas.toDataURL());
const press = (page, name) => page.getByRole('button', { name }).click();

/** Clicks around the field, many times at each place, so that the log grows quickly. */
const order = (page, seed) => page.$eval('canvas', async (canvas, seed) => {
  for (let i = seed; i < seed + 50; i++) {
    const place = Math.floor(i / 10);
    for (let n = 0; n < 10; n++) canvas.onclick({ offsetX: place * 277 % 640, offsetY: place * 151 % 360 });
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
}, seed);

async function playsFor(page, turns) {
  const [from] = await numbers(page);
  await until('the battle goes on', async () => (await numbers(page))[0] >= from + turns);
}

async function battle() {
  const ann = await open(''), bob = await open('');
  await Promise.all([playsFor(ann, 1), playsFor(bob, 1)]);
  const empty = await picture(ann);
  await Promise.all([order(ann, 0), order(bob, 100)]);
  await Promise.all([order(ann, 200), order(bob, 300), sleep(2000).then(crash)]);
  await playsFor(ann, 20);
  await bob.reload();
  const cy = await open(''), players = [ann, bob, cy];
  await crash();
  let end;
  await until('the units rest', async () => {
    end = await picture(ann);
    await playsFor(ann, 64);
    return end === await picture(ann);
  });
  assert.ok(end !== empty, 'the orders have had no effect');
  for (const page of players) await until('all see the same', async () => await picture(page) === end);
  const [turns] = await numbers(ann), link = await ann.getAttribute('a', 'href');
  for (const page of players) await press(page, 'Leave');
  for (const page of players) await page.getByRole('link').waitFor();
  let parts = 0;
  await until('the log is finished', async () => {
    const response = await fetch(`${url}log/${link.split('#')[1]}.${parts}`);
    if (response.ok) parts++;
    return response.ok && (await response.json()).last;
  });
  assert.ok(parts > 1, 'the battle is too short to store a part');
  await Promise.all([bob.close(), cy.close()]);

  await crash();
  await ann.getByRole('link').click();
  await ann.getByLabel('Speed').selectOption('Fast forward');
  await until('the replay reaches the end', async () => (await numbers(ann))[0] >= turns);
  assert.ok(await picture(ann) === end, 'the replay ends otherwise than the battle');
  if (process.env.LIMPET_SHOTS) await ann.screenshot({ path: `${process.env.LIMPET_SHOTS}/replay.png` });
  await ann.getByLabel('Speed').selectOption('Pause');
  await ann.getByLabel('Turn').fill('0');
  await until('the replay goes back', async () => await picture(ann) === empty);
  await ann.goto(`${url}replay.html?again#unknown`);
  await ann.getByText('has expired').waitFor();
  await ann.close();
}

async function offerAndClock() {
  const ann = await open('offers.html');
  await ann.waitForFunction(() => document.querySelector('button').onclick);
  await press(ann, 'Offer a game');
  await ann.getByText('Withdraw').waitFor();
  await ann.goto(`${url}clock.html`);
  await ann.getByText('180.0 : 180.0').waitFor();
  const bob = await open('clock.html');
  await press(ann, 'End my turn');
  await until("bob's clock runs", async () => (await numbers(bob))[1] < 180);
  await crash();
  await press(bob, 'End my turn');
  await press(ann, 'End my turn');

  await bob.goto(`${url}offers.html`);
  await press(bob, 'Accept');
  await ann.goto(`${url}offers.html`);
  for (const page of [ann, bob]) {
    await press(page, 'Play');
    await page.getByText('You are in postal/').waitFor();
  }
  await Promise.all([ann.close(), bob.close()]);
}

try {
  await offerAndClock();
  await battle();
  assert.deepEqual(errors, []);
} finally {
  await browser.close();
}
