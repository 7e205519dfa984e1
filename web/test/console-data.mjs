// An operator finds a room by its state, edits it and takes that back, and exports and deletes a player.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { visit } from './visit.mjs';

const USER = 'leaver';
const ROOM = 'chat/console-data';

export async function editsData(browser, at, demo, shoot) {
  const player = await (await browser.newContext()).newPage();
  await visit(player, demo);
  await player.evaluate(async ([user, room]) => {
    const { connect } = await import('/client/limpet.js');
    const client = connect('/', { token: () => fetch(`/dev/token?user=${user}`).then((r) => r.text()) });
    const end = Date.now() + 60_000;
    const join = () => client.join('chat', room, { name: '<b>Lea</b>' }).catch((err) => { if (err.retryable && Date.now() < end) return join(); throw err; });
    window.room = await join();
  }, [USER, ROOM.split('/')[1]]);
  const page = await (await browser.newContext({ viewport: { width: 1200, height: 900 } })).newPage();
  page.setDefaultTimeout(60_000);
  const said = (text) => page.locator('#toast', { hasText: text }).waitFor();
  const click = (text) => page.click(`#editor button:has-text("${text}")`);
  const state = async () => JSON.parse(await page.inputValue('#editor-text'));

  await visit(page, `${at}#saved`);
  await page.fill('#find-form [name=kind]', 'chat');
  await page.fill('#find-form [name=where]', `room = ${ROOM} and state.Members.*.Name ~ *`);
  await page.waitForFunction((room) => { // the room may not be saved yet
    if (document.querySelector('#find-rooms').textContent.includes(room)) return true;
    if (document.querySelector('#find-note').textContent !== 'Reading…') document.querySelector('#find-form').requestSubmit();
    return false;
  }, ROOM, { polling: 500 });
  await shoot(page, 'console-find');
  await page.click('#find-rooms button:text("Edit state")');
  await page.waitForFunction(() => document.querySelector('#editor-text').value);
  const before = await state(), [member] = Object.keys(before.Members);

  await page.fill('#editor-text', JSON.stringify({ ...before, Members: 7 }));
  await click('Review');
  await page.locator('#editor-error', { hasText: 'State.Members: 7 does not fit' }).waitFor();
  await page.fill('#editor-text', JSON.stringify({ ...before, Members: { [member]: { ...before.Members[member], Name: '<i>Eve</i>' } } }, null, 2));
  await click('Review');
  await page.locator('#editor-changes td', { hasText: '"<i>Eve</i>"' }).waitFor();
  await shoot(page, 'console-editor');
  await player.evaluate(() => window.room.send('still playing')); // neither the edit nor its undo may take this back
  const keepsPlaying = () => player.waitForFunction(() => window.room.shared.lines.some((l) => l.text === 'still playing'));
  await keepsPlaying();
  await click('Apply 1 change');
  await said('The state was replaced');
  await player.waitForFunction(() => [...window.room.shared.members.values()].some((m) => m.name === '<i>Eve</i>'));

  await click('Before the last edit');
  await page.locator('#editor-note', { hasText: 'exists twice' }).waitFor();
  await shoot(page, 'console-undo');
  await click('Apply 1 change');
  await player.waitForFunction(() => [...window.room.shared.members.values()].every((m) => !m.name.includes('Eve')));
  await keepsPlaying();
  await click('From a backup');
  await page.click('#ask-ok');
  await page.locator('#editor-error', { hasText: 'only the gateway of serve reads backups' }).waitFor();
  await page.click('#editor [data-close]');

  await visit(page, `${at}#players?user=${USER}`);
  const [file] = await Promise.all([page.waitForEvent('download'), page.click('#player-orders button:text("Export data")')]);
  assert.ok(JSON.parse(readFileSync(await file.path(), 'utf8')).history.some((e) => e.what === 'connected'));
  await page.click('#player-orders button:text("Delete data")');
  await shoot(page, 'console-delete');
  await page.click('#ask-ok');
  await page.locator('#find-note', { hasText: 'mention' }).waitFor();
  const { events } = await fetch(new URL(`/v1/history?user=${USER}`, at)).then((r) => r.json());
  assert.deepEqual(events.filter((e) => e.user === USER && e.what !== 'order'), []);
  await fetch(new URL('/v1/unban', at), { method: 'POST', body: JSON.stringify({ user: USER }) });
  await Promise.all([page, player].map((p) => p.context().close()));
}
