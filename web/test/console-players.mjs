// What operators do about players and saved rooms from the page's other tabs, with a real player who is found, told
// something, banned and let in again.
import assert from 'node:assert/strict';
import { visit } from './visit.mjs';

const NAME = 'Zoë <b>zed</b>';
const ROOM = 'chat/console-players';

/** Joins the room as the user. @param {import('playwright-core').Page} demo */
const play = (demo) => demo.evaluate(async ([user, room]) => {
  const { connect } = await import('/client/limpet.js');
  const client = connect('/', { token: () => fetch(`/dev/token?user=${encodeURIComponent(user)}`).then((r) => r.text()) });
  const end = Date.now() + 60_000;
  const join = () => client.join('chat', room).catch((err) => { if (err.retryable && Date.now() < end) return join(); throw err; });
  window.room = await join();
}, [NAME, ROOM.split('/')[1]]);

/** @param {import('playwright-core').Browser} browser @param {string} at the console @param {import('playwright-core').Page} demo */
export async function caresForPlayers(browser, at, demo) {
  await play(demo);
  const page = await (await browser.newContext({ viewport: { width: 1400, height: 900 } })).newPage();
  page.setDefaultTimeout(60_000);
  const said = (text) => page.locator('#toast', { hasText: text }).waitFor();

  // Somebody remembers a part of the name.
  await visit(page, `${at}#players`);
  await page.fill('#player', 'zoë');
  await page.click('#player-form button');
  await page.waitForFunction(() => { // the page searches once, and misses a player whose nodes respond late
    if (document.querySelector('#results a')) return true;
    if (!document.querySelector('#results-note').textContent.startsWith('Searching')) {
      document.querySelector('#player').value = 'zoë';
      document.querySelector('#player-form').requestSubmit();
    }
    return false;
  }, null, { polling: 1000 });
  await page.click('#results a');
  await page.locator('#player-places', { hasText: ROOM }).waitFor();
  assert.equal(await page.locator('#player-name').innerText(), NAME);
  await page.locator('#player-events li', { hasText: `joined ${ROOM}` }).first().waitFor();
  await page.locator('#player-events button').first().hover();
  await page.mouse.down();
  for (let drawn = 0; drawn < 2; drawn++) await page.waitForResponse('**/v1/player?*'); // what is pressed stays
  await page.mouse.up();
  await page.click('#room [data-close]');

  await page.click('nav a:text("Notices")');
  await page.fill('#notice-form input', ROOM);
  await page.click('#notice-orders button');
  await page.click('#ask-ok');
  await said('Notice sent to 1 player');
  await page.click('#maintenance-orders button');
  await page.fill('#ask label:has-text("kind") input', 'board');
  await page.click('#ask-ok');
  await page.click('#maintenance-list tr:has-text("board") button');
  await page.click('#ask-ok');
  await page.locator('#maintenance-state', { hasText: 'Off:' }).waitFor();

  await page.click('nav a:text("Saved rooms")');
  await page.waitForFunction((room) => { // the page looks once, which may be before the room is saved
    if (document.querySelector('#saved-rooms').textContent.includes(room)) return true;
    if (document.querySelector('#saved-note').textContent) document.querySelector('#saved-form').requestSubmit();
    return false;
  }, ROOM, { polling: 1000 });

  while (!page.url().includes('#players')) await page.goBack();
  await page.click('#player-orders button:text("Ban")');
  await page.selectOption('#ask select', { label: 'an hour' });
  await page.click('#ask-ok');
  await said('is banned');
  await demo.waitForFunction(() => window.room.state !== 'joined');
  await page.locator('#player-places', { hasText: 'Not online' }).waitFor();
  await page.click('#bans tr:has-text("Zoë") button');
  await page.click('#ask-ok');
  await page.locator('#bans', { hasText: 'No bans' }).waitFor();
  await play(demo);

  await page.click('nav a:text("History")');
  await page.locator('#history-note', { hasText: 'responded' }).waitFor(); // by then it has filled in the form
  await page.selectOption('#history-form select', 'true');
  await page.click('#history-form button');
  await page.locator('#events li', { hasText: `${NAME} joined` }).first().waitFor();
  await page.context().close();
}

/** Looks into a saved room and removes it. */
export async function removesSaved(browser, at) {
  const page = await (await browser.newContext()).newPage();
  page.setDefaultTimeout(60_000);
  let rooms = [{ room: 'arena/old', bytes: 5230, used: '2026-01-02T03:04:05Z', live: false }], removed;
  await page.route((url) => url.pathname === '/v1/saved', (route) => route.fulfill({ json: { rooms, kinds: [], next: '' } }));
  await page.route('**/v1/saved/room?*', (route) => route.fulfill({ json: { ...rooms[0], state_version: 2, members: [{ id: 7, user: 'ann' }], state: { level: '<b>7' }, tasks: 0, kept: 'for ever' } }));
  await page.route('**/v1/saved/remove', (route) => { removed = route.request().postDataJSON(); rooms = []; return route.fulfill({ json: { rooms: 1, bytes: 5230, kept: {}, next: '' } }); });
  await visit(page, `${at}#saved`);
  await page.click('#saved-rooms tr:has-text("arena/old")');
  await page.locator('#saved-body pre', { hasText: '"level": "<b>7"' }).waitFor();
  await page.click('#saved-body button:text("Remove")');
  await page.click('#ask-ok');
  await page.waitForFunction(() => document.querySelectorAll('#saved-rooms tbody tr').length === 0);
  assert.deepEqual(removed, { room: 'arena/old' });
  await page.context().close();
}
