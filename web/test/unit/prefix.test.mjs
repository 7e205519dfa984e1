import assert from 'node:assert/strict';
import { test } from 'node:test';
import { callGateway, fetchAs } from '../../client/http.js';

const ORIGIN = 'https://game.example', guest = { token: async () => 'secret' };
const clientOf = (path) => ({ urls: [`wss://game.example${path}`], options: {}, _calls: globalThis });

/** Replaces fetch with a proxy that removes a prefix. Routes respond with the path that the proxy got. */
function proxy(t, prefix) {
  return t.mock.method(globalThis, 'fetch', async (href, init) => {
    const path = href.slice(ORIGIN.length);
    if (!path.endsWith('/?limpet-origin=')) return Response.json(path);
    assert.equal(init.headers, undefined);
    return Response.json({ depth: path.slice(prefix.length).split('/').length - 2 });
  }).mock;
}

for (const [path, prefix] of [['/game/', '/game'], ['/game', '/game'], ['/a/b/ws?x=/y/', '/a/b'], ['/ws/', ''], ['/play/index.html', '']]) {
  test(`HTTP calls of a client at ${path} begin with ${prefix}/`, async (t) => {
    const fetched = proxy(t, prefix), client = clientOf(path);
    const routes = ['/scores?a=1', 'scores?a=1', `${prefix}/scores?a=1`, new URL(`${ORIGIN}${prefix}/scores?a=1`)];
    for (const route of routes) assert.equal(await (await fetchAs(client, guest, route)).json(), `${prefix}/scores?a=1`);
    assert.equal(await callGateway(client, '/limpet/guest/code', {}), `${prefix}/limpet/guest/code`);
    assert.equal(fetched.callCount(), routes.length + 2, 'the gateway is asked once');
  });
}

test("a guest's secret stays below the prefix", async (t) => {
  const fetched = proxy(t, '/game'), client = clientOf('/game/');
  fetched.mockImplementationOnce(async () => new Response('bad gateway', { status: 502 }));
  await assert.rejects(fetchAs(client, guest, '/scores'), /status 502/);
  for (const outside of ['../x', '/%2e%2e/x', '/game/../x', `${ORIGIN}/x`, '//game.example/games/x']) await assert.rejects(fetchAs(client, guest, outside), TypeError);
  assert.equal(fetched.callCount(), 2);
  globalThis.origin = ORIGIN;
  t.after(() => { delete globalThis.origin; });
  await fetchAs(client, guest, '/scores');
  assert.equal(fetched.calls[2].arguments[1].redirect, 'error');
});
