// The page's client, and its overlay, which tells the player of interruptions, notices and a lost seat.
import { connect } from './client/limpet.js';
import { showOverlay } from './client/overlay.js';
import { types } from './limpet-kinds.js';

const confirmSwitch = (name: string) => confirm(`${name} already has a player in this game. Switch to it?

Your current player is kept. Under Account, you can then go back to it, or move your login to it.`);

// With ?new, this tab is a guest of its own.
export const client = connect({ guest: location.search === '?new' ? sessionStorage : true, confirmSwitch, types });
export const overlay = showOverlay(client);
