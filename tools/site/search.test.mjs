// Searches the site that "make docs" has built, with the index and the options that a browser gets.
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { runInThisContext } from 'node:vm';
import MiniSearch from 'minisearch';

const chunks = new URL('../../tmp/site/assets/chunks/', import.meta.url);
const chunk = (prefix) => readFileSync(new URL(readdirSync(chunks).find((name) => name.startsWith(prefix)), chunks));

const page = {};
runInThisContext(`(window) => { ${chunk('metadata.')} }`)(page);
const { options, searchOptions } = page.__VP_SITE_DATA__.themeConfig.search.options.miniSearch;
const { default: json } = await import(`data:text/javascript;base64,${chunk('@localSearchIndexroot').toString('base64')}`);
const index = MiniSearch.loadJSON(json, { ...options, searchOptions });

for (const [query, answer] of [
  ['Can I run staging on the same server?', /#a-staging-environment/],
  ['How do I deploy from CI?', /#deploying-from-ci/],
  ['error tracking', /other-services.*#error/],
  ['analytics', /other-services.*#analytics/],
  ['push notifications', /#push-notifications/],
  ['Is it ready for production?', /#status-is-it-ready/],
  ['digital ocean', /platforms\.html/], // one word in the manual
  ['leaderbord', /leaderboards\.html/],
  ['matchmakng', /matchmaking\.html/],
  ['testing', /guides\/testing\.html/], // also a heading on several other pages
  ['tickrate', /#tick-rate/], // two words in the manual
  ['rooms.Own', /#private-state/], // its parts are everywhere
  ['nodemon', /#hot-reload/], // only in the example queries
  ['aarch64', /#capacity-planning/], // the manual says arm64
]) {
  test(`the first three results answer "${query}"`, () => {
    assert.match(index.search(query).slice(0, 3).map(({ id }) => id).join('\n'), answer);
  });
}

for (const [heading, section] of [
  ['Redis', 'operations/redis.html#redis'], // also a section of the page on backups
  ['Tick rate', 'guides/rooms.html#tick-rate'],
  ['LimpetCrashLoop', 'operations/runbook.html#limpetcrashloop'],
]) {
  test(`the heading "${heading}" finds its section first`, () => {
    assert.equal(index.search(heading)[0].id.split('/docs/')[1], section);
  });
}
