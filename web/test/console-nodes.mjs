// The console's charts, node pages, costs and roles, in a real browser.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { ANSWERS, FULL, LAPTOP, open } from './console-trouble.mjs';

const column = (page, table, n) => page.locator(`${table} tbody td:nth-child(${n})`).allTextContents();

/** The header names the cluster, charts start with the nodes' samples, and a host's page lists its rooms. */
export async function showsNodes(browser, at, answered) {
  // This also holds the series to the names of the metrics.
  const trends = await answered('/v1/trends', (a) => ['players', 'rooms', 'connections', 'sent_bytes_per_second', 'code_percent', 'lag_ms', 'memory_bytes']
    .every((name) => a.series[name].values.some((v) => v > 0)) && a.series.rooms.values.filter((v) => v != null).length > 1);
  const page = await open(browser, at, LAPTOP, { '/v1/trends': trends }); // no sample is newer than the page
  await page.locator('#cluster', { hasText: /^dev$/ }).waitFor();
  await page.locator('#figure-memory .chart', { hasText: /peak .* MiB/ }).waitFor();
  assert.match(await page.locator('#figure-rooms .under').getAttribute('d'), /(L.*){3}Z/);
  await page.locator('#hosts tbody tr', { hasText: 'MiB' }).first().waitFor();

  const row = page.locator('#rooms tbody tr').first(), [room, host] = [await row.locator('td').nth(0).textContent(), await row.locator('td').nth(1).textContent()];
  await page.click(`#hosts a:text-is("${host}")`);
  await page.locator('#node-rooms tbody tr', { hasText: room }).first().waitFor();
  assert.deepEqual([...new Set(await column(page, '#node-rooms', 2))], [host]);
  await page.locator('#node-facts .fact', { hasText: /^build since/ }).waitFor();
  await page.locator('#node-orders [data-order=drain]').waitFor();
  await page.evaluate(() => { location.hash = 'node?name=gateway-1'; });
  await page.locator('#node-figure-connections b', { hasText: /^[1-9]/ }).waitFor();
  assert.ok(await page.locator('#node-rooms').isHidden());
  await page.evaluate(() => { location.hash = 'node?name=it\'s gone'; });
  await page.locator('#node-note', { hasText: 'no node with this name' }).waitFor();
  await page.context().close();
}

/** Rooms are sorted by cost across the cluster. */
export async function sortsByCost(browser, at) {
  const rooms = [{ room: 'arena/full', members: 8, cpu: 2 }, { room: 'arena/hot', members: 1, cpu: 30 }, { room: 'arena/new', members: 4, cpu: 1 }];
  const page = await open(browser, at, LAPTOP);
  await page.route('**/v1/query', (route) => {
    const text = route.request().postDataJSON().query;
    if (!text.startsWith('room,')) return route.continue();
    const columns = text.split(' order')[0].split(', ');
    return route.fulfill({ json: { columns, rows: rooms.map((r) => columns.map((c) => (c === 'host' ? 'host-1' : r[c] ?? 0))), matched: rooms.length,
      hosts: { asked: 2, answered: 2, missing: [] } } });
  });
  await page.locator('#rooms tr', { hasText: 'arena/new' }).waitFor();
  assert.deepEqual(await column(page, '#rooms', 1), ['arena/full', 'arena/new', 'arena/hot']);
  await Promise.all([page.waitForRequest((r) => r.postData()?.includes('order by cpu desc') ?? false), page.click('#rooms th button:text-is("cpu")')]);
  assert.deepEqual(await column(page, '#rooms', 4), ['30 %', '2 %', '1 %']);
  await page.context().close();
}

/** With the role read every button is off and says why, and Drain is off while a host cannot migrate rooms. */
export async function respectsRoles(browser, at) {
  const routes = readFileSync(new URL('../../docs/reference/configuration.md', import.meta.url), 'utf8').match(/POST \/v1\/[a-z/-]+/g);
  const reader = { title: 'Production', name: 'ann', role: 'read', denied: Object.fromEntries(routes.map((r) => [r, 'destroy'])) };
  const page = await open(browser, at, LAPTOP, { ...ANSWERS, '/v1/whoami': reader });
  await page.locator('#who', { hasText: /ann.*role read/ }).waitFor();
  for (const name of ['now', 'node?name=host-1', 'players?user=ann', 'saved', 'notices']) {
    await page.evaluate((hash) => { location.hash = hash; }, name);
    await page.locator(`#${name.split('?')[0]} [data-why]:visible`, { hasText: 'your token has the role read' }).first().waitFor();
    assert.deepEqual(await page.locator('[data-order]:not([aria-disabled])').allTextContents(), [], name);
  }
  await page.press('#notice-form input', 'Enter');
  await page.locator('#toast', { hasText: 'Blocked' }).waitFor();
  assert.ok(await page.locator('#ask').isHidden());
  await page.context().close();

  const stuck = await open(browser, at, LAPTOP, { '/v1/health': { ...FULL, forbids: [{ action: 'move', node: 'host-2', why: 'store outage' }] } });
  await stuck.locator('#now [data-why]', { hasText: 'Drain: blocked. Store outage' }).waitFor();
  assert.equal(await stuck.locator('[data-order=drain][aria-disabled]').getAttribute('data-node'), 'host-2');
  await stuck.context().close();
}

/** A player's page has round trips and lag episodes, for the period that was entered in local time. */
export async function showsLag(browser, at) {
  const page = await open(browser, `${at}#players?user=ann`, { ...LAPTOP, timezoneId: 'Asia/Tokyo' }, ANSWERS);
  await page.locator('#player-trips', { hasText: 'peak 240 ms' }).waitFor();
  assert.deepEqual((await page.locator('#player-lag td').allTextContents()).slice(1, 5), ['store', '50 s', '2.0 s', 'arena/reef']);
  await page.fill('#period-form [name=from]', '2026-03-04T21:00');
  await Promise.all([page.waitForRequest((r) => new URL(r.url()).searchParams.get('from') === '2026-03-04T12:00:00.000Z'), page.click('#period-form button')]);
  await page.context().close();

  // A steady round trip is recorded once, and lasts until now.
  const player = ANSWERS['/v1/player'], events = player.events.filter((e) => e.rtt_ms === 40);
  const steady = await open(browser, `${at}#players?user=ann`, LAPTOP, { '/v1/player': { ...player, events, connections: [{ ...player.connections[0], rtt_ms: 40 }] } });
  await steady.locator('#player-trips', { hasText: 'peak 40 ms' }).waitFor();
  assert.match(await steady.getAttribute('#player-trips .spark', 'd'), /^M0,5.*L1000,5$/);
  await steady.context().close();
}

/** A room's page lists its failed calls, and retries or discards the chosen one. */
export async function handlesFailedCalls(browser, at, room, shoot) {
  const page = await open(browser, at, LAPTOP), since = new Date().toISOString();
  const calls = [7, 2 ** 53 - 1].map((id) => ({ id, method: 'Timer', name: `<b>daily ${id}</b>`, since, failures: 3, retry: since }));
  await page.route('**/v1/room?*', async (route) => { // no sample game has a call that fails
    const json = await (await route.fetch()).json();
    await route.fulfill({ json: { ...json, room: json.room && { ...json.room, failed_calls: calls } } });
  });
  await page.locator('#rooms tr', { hasText: room }).getByText(room).click();
  for (const [button, path, call] of [['Retry now', '/v1/failed/retry', calls[0]], ['Discard', '/v1/failed/discard', calls[1]]]) {
    const sent = page.waitForRequest((r) => r.url().endsWith(path));
    await page.locator('#room-body tr', { hasText: call.name }).getByText(button).click();
    if (button === 'Discard') await page.click('#ask-ok');
    assert.deepEqual((await sent).postDataJSON(), { room, call: call.id });
    assert.match(await (await (await sent).response()).text(), /no such failed call/); // so it has reached the room
  }
  await page.locator('#toast', { hasText: 'no such failed call' }).waitFor();
  await shoot(page, 'console-failed');
  await page.unrouteAll({ behavior: 'ignoreErrors' });
  await page.context().close();
}
