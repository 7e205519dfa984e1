// What the join form proposes for a kind, so that a join works as it stands.

/**
 * @typedef {object} Proposal
 * @property {string} room the room's name, or '' if there is none to propose
 * @property {string} placeholder for the field of that name
 * @property {string} mark what the list of kinds says about this one
 * @property {string} hint why a player cannot simply join, or ''
 */

/** @param {import('./dev.js').Kind} [kind] @returns {Proposal} */
export function proposalFor(kind = {}) {
  const open = { room: 'one', placeholder: 'any', mark: '', hint: '' };
  const listed = { room: '', placeholder: 'an existing room' };
  const declaresNothing = !kind.shared && !kind.inputs && !kind.requests && !kind.messages;
  if (kind.per_user) return { ...open, room: '', placeholder: "the user's own" };
  if (declaresNothing && (kind.names || kind.created_by)) {
    return {
      ...listed, room: kind.names?.[0] ?? '', mark: 'internal',
      hint: 'This kind declares no shared state, inputs or requests, so it probably serves only other rooms.',
    };
  }
  if (kind.names) return { ...open, room: kind.names[0], placeholder: kind.names[0] };
  if (kind.create) return { ...open, room: '', placeholder: 'a new room', mark: 'takes settings' };
  if (kind.created_by) {
    const maker = kind.created_by === 'backend' ? 'the backend or matchmaking' : 'other rooms';
    return { ...listed, mark: 'players cannot create it', hint: `Only ${maker} can create rooms of this kind. Join one that exists.` };
  }
  const isQueue = /\bmatchmaking\./.test(kind.shared?.struct ?? '');
  return isQueue ? { ...open, room: 'main' } : open; // the name that the templates give a queue
}
