// The backups of serve.
import { post } from './api.js';
import { act, ask } from './asking.js';
import { $, h, renew } from './dom.js';
import { edit } from './editor.js';
import { installation } from './installation.js';
import { order } from './orders.js';
import { item, showItems, typed } from './records.js';
import { bytes, clock, some, time, visible } from './text.js';

/**
 * @typedef {{path: string, time: string, bytes: number}} BackupFile
 * @typedef {{to: string, count: number, last?: string, oldest?: string, error?: string}} Remote
 * @typedef {{build: string, build_id: string, data: string, reloading?: boolean, previous?: string, rollback?: {running: boolean, text?: string, error?: string}, files: BackupFile[],
 *   backing_up?: boolean, backups: {every_ms: number, without_rooms?: boolean, error?: string, remote?: Remote}}} Server
 */

/** @param {string | undefined} text */
const warning = (text) => (text ? h('p', { class: 'note' }, visible(text)) : '');

/** Quotes a word for a shell. @param {string} text */
const word = (text) => (/^[\w./-]+$/.test(text) ? text : `'${text.replaceAll('\'', '\'\\\'\'')}'`);

const copies = () => h('p', {}, 'With Redis, hosts keep scheduled copies of the rooms. To return one to yesterday, run ', typed('data restore KIND/ROOM --from 1d'));

/** @param {Server | null} server null unless this node is the gateway of serve */
export function showBackups(server) {
  if (!server) {
    renew($('backup-state'), h('p', {}, installation.served ? 'The console of the gateway lists the backups.' : 'Only serve makes backups by itself. Here, back up the store yourself.'), copies());
    return;
  }
  const { every_ms: every, without_rooms: withoutRooms, error, remote } = server.backups;
  const start = order('Back up now', 'server/backup', '', () => act('The backup has started', () => post('/v1/server/backup', {})));
  renew($('backup-orders'), server.backing_up ? h('span', { class: 'soft' }, 'Backing up…') : start);
  renew($('backup-state'), h('p', {}, every ? `This server makes a backup every ${time(every / 1000)}.` : 'Scheduled backups are off.', withoutRooms ? ' The rooms are in Redis, and not in these files.' : ''),
    withoutRooms ? copies() : '', warning(error), describeRemote(remote), warning(remote?.error));
  showItems($('backups'), server.files, (file) => item(file.time, [bytes(file.bytes)],
    order('Restore', 'data/import', '', () => restore(file, server.data, Boolean(withoutRooms)))), 'No backups yet.');
}

/** @param {Remote | undefined} remote */
function describeRemote(remote) {
  if (!remote) return warning('No backup leaves this machine. Set --backup-to, so that the game survives its loss.');
  const { to, count, last, oldest = '' } = remote;
  if (!last) return h('p', {}, visible(`No backup is known in ${to} yet.`));
  return h('p', {}, visible(`${to} has ${some(count, 'backup')}, from ${clock(oldest || last)} to ${clock(last)}. To list them, run `), typed('restore --list'));
}

/** @param {BackupFile} file @param {string} data the server's directory @param {boolean} withoutRooms */
async function restore(file, data, withoutRooms) {
  const fromAndTo = `${word(file.path)} --data ${word(data)}`;
  const whole = h('p', {}, 'For the whole server, stop it and run ', typed(`restore ${fromAndTo}`));
  const kind = h('p', {}, 'For all rooms of a kind, run ', typed(`data restore KIND --from ${fromAndTo}`));
  const title = `Restore from ${clock(file.time)}`;
  const [room] = await ask(withoutRooms ? { title, detail: whole } : {
    title, ok: 'Review changes', detail: h('div', { class: 'stack' }, kind, whole), fields: [{ label: 'or name one room, such as profile/ann' }] }) ?? [];
  if (room) edit(room.trim(), file.time);
}
