// What limpet dev tells of the game and does to the cluster.

/** @typedef {{form: string, of?: Type, key?: Type, struct?: string, fields?: Field[], note?: string, texts?: Record<string, string>}} Type */
/** @typedef {{name: string, type: Type, omitted?: boolean}} Field */
/** @typedef {{shared?: Type, inputs?: Type[], requests?: Type[], messages?: Type[], create?: Type, per_user?: boolean,
 *   names?: string[], created_by?: string}} Kind */
/** @typedef {{name: string, role: 'host' | 'gateway', pid: number, state: 'up' | 'down', for_ms: number, ops: string}} Process */
/** @typedef {{n: number, step: string, room: string, type: string}} MessageStep */
/** @typedef {{room: string, pending: number, deferred: number, why: string}} Backlog */
/** @typedef {{room: string, epoch: number, lateness_ms: number, alarm?: string, deferred?: number, backlogs?: Backlog[], messages?: MessageStep[]}} RoomDetail */

/** @type {Record<string, {fields: Field[]}>} */
let structs = {};

/** Returns the kinds that the game serves, as its program is now. @returns {Promise<Record<string, Kind>>} */
export async function kinds() {
  const about = await ask('kinds');
  structs = about.structs ?? {};
  return about.data;
}

/** @param {Type | undefined} type @returns {Field[]} */
export const fieldsOf = (type) => structs[type?.struct ?? '']?.fields ?? type?.fields ?? [];

/** @returns {Promise<Process[]>} */
export const processes = async () => (await ask('status')).nodes;

/** @param {string} room KIND/NAME @returns {Promise<{room: RoomDetail | null}>} */
export const about = (room) => ask(`room?room=${encodeURIComponent(room)}`);

/** Breaks a process, or has it do what a deploy does. @param {'kill' | 'drain' | 'restart-gateway'} what @param {string} node */
export const order = (what, node) => ask(what, { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify({ node }) });

/** Reports whether a user is given by a token of the game's own, or a ticket. @param {string} user */
export const isToken = (user) => /^(eyJ|ticket\.)/.test(user);

/** Returns a token with which a player is that user. @param {string} user */
export async function token(user) {
  if (isToken(user)) return user;
  const answer = await fetch(`/dev/token?user=${encodeURIComponent(user)}`);
  if (!answer.ok) throw new Error(`no token for ${user}: ${(await answer.text()).slice(0, 200)}`);
  return answer.text();
}

/** @param {string} path @param {RequestInit} [init] */
async function ask(path, init) {
  const answer = await fetch(`/dev/${path}`, { cache: 'no-store', ...init });
  const body = await answer.json().catch(() => ({}));
  if (!answer.ok) throw new Error(body.error ?? `${answer.status} ${answer.statusText}`);
  return body;
}
