// The page of deploys, edits and backups, each with its way back.
import { get, post, Refused } from './api.js';
import { act, ask, toast } from './asking.js';
import { showBackups } from './backups.js';
import { $, h, renew, sayOrHide } from './dom.js';
import { detailsOf } from './edit-details.js';
import { installation } from './installation.js';
import { applyRules, order } from './orders.js';
import { item, showItems, typed } from './records.js';
import { repairDeploy, takeBack } from './restore.js';
import { message, quoted, some, visible } from './text.js';

/**
 * @typedef {{id: string, time: string, action: string, incomplete?: boolean, expired?: boolean, rooms?: string, count?: number, field?: string,
 *   before?: string, build?: string, commit?: string, previous?: string, lost?: Record<string, string[]>, refused?: boolean,
 *   keep_seconds?: Record<string, number>}} Change
 * @typedef {import('./backups.js').Server} Server
 */

/** @param {Change} c */
const isDeploy = (c) => c.action === 'deploy' || c.action === 'rollback';

/** The parts fail separately: a rollback is needed most when no host can list the changes. */
export async function refresh() {
  const parts = await Promise.allSettled([showServer(), showChanges()]);
  applyRules();
  for (const part of parts) if (part.status === 'rejected') throw part.reason;
}

async function showServer() {
  /** @type {Server | null} */
  const server = !installation.served ? null : await get('/v1/server').catch((err) => {
    if (err instanceof Refused && err.status === 404) return null;
    throw err;
  });
  showRunning(server);
  await showBackups(server);
}

/** @param {Server | null} server */
function showRunning(server) {
  const { running = false, text = '', error = '' } = server?.rollback ?? {};
  sayOrHide($('rollback-note'), visible(running ? `Rolling back… ${text}` : error && `The last rollback has failed: ${error}`));
  if (!server) {
    renew($('running'), h('p', {}, 'To return to the previous build, run ', typed('rollout --undo')));
    return;
  }
  if (server.reloading) {
    renew($('running'), h('p', {}, running ? '' : 'A rollout is in progress. You can roll back when it has finished.'));
    return;
  }
  const button = order(`Roll back to ${visible(server.previous ?? '')}`, 'server/rollback', '', () => rollBack(server), 'bad');
  button.dataset.build = server.build_id; // so that renew replaces it with the build
  renew($('running'), h('p', {}, `Build ${quoted(server.build)} is running.${server.previous ? '' : ' No previous build is kept.'}`), server.previous && !running ? button : '');
}

/** @param {Server} server */
async function rollBack({ build, build_id: id, previous = '' }) {
  if (!await ask({ title: `Roll back from ${quoted(build)} to ${quoted(previous)}?`, ok: 'Roll back', bad: true,
    text: 'Players stay connected. The data stays as it is now, except for fields that the previous build does not have.' })) return;
  await act('The rollback has started', () => post('/v1/server/rollback', { build_id: id }));
}

async function showChanges() {
  /** @type {Change[]} */
  const changes = (await get('/v1/changes')).changes ?? [];
  showItems($('deploys'), changes.filter(isDeploy), deploy, 'No deploys are on record.');
  showItems($('edits'), changes.filter((c) => !isDeploy(c)), edit, 'No operator has changed any data.');
}

/** @param {Change} c */
function caveats({ expired, incomplete, lost = {} }) {
  const all = Object.entries(lost).map(([kind, names]) => `${kind} has lost ${names.join(', ')}.`);
  if (expired) all.push('Its copies expire or have expired: use a backup.');
  else if (incomplete) all.push('Some of its copies are missing.');
  return all.length ? h('p', { class: 'note' }, visible(all.join(' '))) : null;
}

/** @param {Change} c */
function deploy(c) {
  const build = c.commit ? `${c.build} (${c.commit})` : c.build;
  const what = c.action === 'rollback' ? `Rolled back from ${c.previous} to ${build}` : `Deployed ${build}${c.previous ? `, after ${c.previous}` : ''}`;
  const out = { note: $('repair-note'), rooms: $('repair-rooms') };
  const repair = order('Repair data', 'data/apply', '', () => repairDeploy({ deploy: c.id }, out).catch((err) => toast(visible(message(err)))));
  const repairable = c.action === 'deploy' && !c.expired; // after a rollback, the damage dates from the deploy before it
  return item(c.time, [heading(what, c), caveats(c)], repairable ? repair : null);
}

/** @param {string} what @param {Change} c */
const heading = (what, c) => h('p', {}, visible(what), ' ', h('code', { class: 'soft' }, c.id));

/** @type {Record<string, string>} */
const DONE = { edit: 'Edited', set: 'Edited', import: 'Imported into', restore: 'Restored', undo: 'Undid a change of', close: 'Closed', remove: 'Removed' };

/** @param {Change} c */
function edit(c) {
  const { rooms = '', count = 0 } = c, isOneRoom = /^[^ *]+\/[^ *]+$/.test(rooms);
  const { name = '', values = '' } = isOneRoom && !c.expired ? detailsOf(c.id, rooms) : {};
  const what = `${DONE[c.action] ?? c.action} ${rooms}${c.field ? `, field ${c.field}` : ''}${count > 1 ? ` (${some(count, 'room')})` : ''}`;
  const details = h('p', { class: 'small' }, name ? h('b', {}, quoted(name), ' ') : null, visible(values));
  const lines = [heading(what, c), name || values ? details : null, caveats(c)];
  if (c.refused && isOneRoom) lines.push(h('p', { class: 'note' }, 'The room has refused it.'));
  const undo = () => takeBack({ action: 'undo', target: c.id }, 'Undo', { note: $('undo-note'), rooms: $('undo-rooms') });
  return item(c.time, lines, c.expired ? null : order('Undo', 'data/apply', '', undo));
}
