// The backups of serve, or of a cluster.
import { get } from './api.js';
import { ask } from './asking.js';
import { $, h, renew } from './dom.js';
import { edit } from './editor.js';
import { installation } from './installation.js';
import { order } from './orders.js';
import { item, typed } from './records.js';
import { clock, inThisZone, some, time, visible } from './text.js';

/**
 * @typedef {{running?: boolean, passed?: string, rooms: number, error?: string}} Check
 * @typedef {{to: string, every_ms: number, count: number, last?: string, oldest?: string, error?: string, check?: Check,
 *   host?: string, local?: boolean, no_instant?: string}} Remote
 * @typedef {{build: string, build_id: string, data: string, reloading?: boolean, previous?: string, rollback?: {running: boolean, text?: string, error?: string},
 *   backups: {remote?: Remote}}} Server
 */

/** @param {string | undefined} text */
const warning = (text) => (text ? h('p', { class: 'note' }, visible(text)) : '');

/** Shows the backups that the hosts of a cluster make. */
async function showClusterBackups() {
  /** @type {{hosts: {name: string, backups?: {remote?: Remote}}[]}} */
  const { hosts } = await get('/v1/cluster?rooms=1');
  const reporting = hosts.filter((host) => host.backups?.remote);
  const remote = (reporting.find((host) => host.backups?.remote?.host === host.name) ?? reporting[0])?.backups?.remote;
  const none = warning('Limpet makes no backups here. Unless you back up the store yourself, start the hosts on Redis with --backup-to.');
  renew($('backup-state'), h('div', { class: 'stack' }, ...(remote ? describe(remote) : [none])));
}

/** @param {Server | null} server null unless this node is the gateway of serve */
export async function showBackups(server) {
  if (!server) {
    if (installation.served) renew($('backup-state'), h('p', {}, 'The console of the gateway lists the backups.'));
    else await showClusterBackups();
    return;
  }
  const { remote } = server.backups;
  const staysHere = !remote || remote.local;
  renew($('backup-state'), h('div', { class: 'stack' },
    warning(staysHere ? 'No backup leaves this machine. Set --backup-to and --backup-key, so that the game survives its loss.' : ''),
    ...(remote ? describe(remote) : []), h('p', {}, 'To make one now that you can carry away, run ', typed('backup DIR'))));
}

/** @param {Remote} remote */
function describe(remote) {
  const { to, every_ms: every, count, last, oldest, check, error, host, no_instant: noInstant } = remote;
  const schedule = h('p', {}, visible(`${host ? `The host ${host}` : 'The server'} writes a backup to ${to} every ${time(every / 1000)}.`));
  if (!last) return [schedule, warning(error), h('p', {}, 'No backup is known there yet.')];
  const restoring = order('Restore', 'data/import', '', host ? restoreInCluster : restoreOnServer);
  const kept = item(last, [`${some(count, 'backup')}, back to ${clock(oldest ?? last)}`], restoring);
  return [schedule, warning(error), warning(noInstant && `The last backup is not of one instant: ${noInstant}.`),
    check ? describeCheck(check, Boolean(host)) : '', h('ol', { class: 'records' }, kept)];
}

/** @param {Check} check @param {boolean} inCluster */
function describeCheck({ running, passed, rooms, error }, inCluster) {
  const last = passed ? `The check that it can be restored last passed at ${clock(passed)}, with ${some(rooms, 'room')}.` : 'No backup has passed the check yet.';
  const next = running ? [' A check is running.'] : [' To check now, run ', typed(inCluster ? 'backup --check --redis URL' : 'backup --check')];
  return h('div', {}, warning(error && `The newest backup has failed its check: ${error}`), h('p', {}, last, ...next));
}

async function restoreInCluster() {
  const detail = h('div', { class: 'stack' },
    h('p', {}, 'For one room, or all of a kind, run ', typed('data restore KIND/ROOM --from TIME --backup-to URL --backup-key FILE')),
    h('p', {}, 'If Redis is lost, stop the hosts and run ', typed('restore URL --backup-key FILE --data restored')));
  await ask({ title: 'Restore from a backup', detail });
}

async function restoreOnServer() {
  const detail = h('div', { class: 'stack' }, h('p', {}, 'To list their times, run ', typed('restore --list')),
    h('p', {}, 'For all rooms of a kind, run ', typed('data restore KIND --from TIME')),
    h('p', {}, 'For the whole server, stop it and run ', typed('restore --at TIME')));
  const fields = [{ label: 'or name one room, such as profile/ann' }, { label: 'and an age or a time, such as 10m or 09:20', value: '10m' }];
  const [room, when] = await ask({ title: 'Restore from a backup', ok: 'Review changes', detail, fields }) ?? [];
  if (room && when.trim()) edit(room.trim(), inThisZone(when));
}
