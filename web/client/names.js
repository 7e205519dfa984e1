import { LimpetError } from './codes.js';

const KIND = { what: 'kind', max: 32, forbidden: /[^a-z0-9\-_.]/u, want: "a-z, 0-9, '-', '_' and '.'" };
const ROOM = { what: 'room name', max: 64, forbidden: /[^a-zA-Z0-9\-_.~]/u, want: "a-z, A-Z, 0-9, '-', '_', '.' and '~'" };

/** Throws for invalid names, with the same error as a gateway. @param {string} kind @param {string} name @param {string} mode */
export function checkNames(kind, name, mode) {
  check(KIND, kind);
  if (mode !== 'any') check(ROOM, /^[\w .~-]{1,64}$/.test(name) ? String(name).replaceAll(' ', '-') : name); // a typed code may have spaces
  else if (name !== '') throw new LimpetError(101, `name "${name}": mode any takes no room name`);
}

/** @param {typeof KIND} rule @param {string} given */
function check({ what, max, forbidden, want }, given) {
  const text = String(given), invalid = text.match(forbidden);
  if (invalid) throw new LimpetError(101, `${what} "${text}": '${invalid[0]}' is not allowed: want ${want}`);
  if (text.length < 1 || text.length > max) throw new LimpetError(101, `${what} of ${text.length} characters: want 1 to ${max}`);
}
