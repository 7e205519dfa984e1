// Requests to the node that serves the page. If it asks for a token, that stays in
// this tab.
import { reworded } from './installation.js';

const KEY = 'limpet-ops-token';

export const token = {
  get: () => sessionStorage.getItem(KEY) ?? '',
  /** @param {string} text */
  set: (text) => (text ? sessionStorage.setItem(KEY, text) : sessionStorage.removeItem(KEY)),
};

/** The node's answer to a request that failed. */
export class Refused extends Error {
  /** @param {number} status @param {string} text */
  constructor(status, text) { super(text); this.status = status; }
}

/** @param {string} path @param {number} within seconds @param {RequestInit} [init] @returns {Promise<any>} */
async function call(path, within, init = {}) {
  /** @type {Record<string, string>} */
  const headers = { 'Content-Type': 'application/json' };
  if (token.get()) headers.Authorization = `Bearer ${token.get()}`;
  const res = await fetch(path, { ...init, headers, cache: 'no-store', signal: AbortSignal.timeout(1000 * within) });
  if (res.ok) return res.json();
  const body = await res.json().catch(() => ({})); // it may be a proxy's error page
  throw new Refused(res.status, reworded(body.error ?? `${res.status} ${res.statusText}`));
}

/** @param {string} path @param {Record<string, string | number | undefined>} [question] */
export function get(path, question = {}) {
  const asked = Object.entries(question).filter(([, v]) => v !== undefined && v !== '').map(([k, v]) => [k, String(v)]);
  return call(asked.length ? `${path}?${new URLSearchParams(asked)}` : path, 10);
}

/** @param {string} path @param {string} body @param {number} [within] seconds */
export const postJSON = (path, body, within = 20) => call(path, within, { method: 'POST', body });

/** @param {string} path @param {object} body @param {number} [within] seconds */
export const post = (path, body, within) => postJSON(path, JSON.stringify(body), within);

/**
 * Queries all live rooms. Rows are objects by column.
 * @param {string} text @param {number} [deadline] in milliseconds
 * @returns {Promise<{rows: Record<string, any>[], matched: number, hosts: {asked: number, answered: number, missing: {host: string, why: string}[]}}>}
 */
export async function query(text, deadline = 400) {
  const a = await post('/v1/query', { query: text, deadline_ms: deadline });
  return { ...a, rows: a.rows.map((/** @type {any[]} */ row) => Object.fromEntries(row.map((cell, i) => [a.columns[i], cell]))) };
}
