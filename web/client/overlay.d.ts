import type { Client } from './limpet.js';

/** Why a membership has ended, or a join was refused: the value of the event `left`, or a LimpetError. */
export interface Why { reason: string; text: string }

/** What the overlay says, in English. */
export const TEXTS: Readonly<Record<
  | 'connecting' | 'unreachable' | 'full' | 'unstable' | 'reconnecting' | 'paused'
  | 'replaced' | 'grace_over' | 'kicked' | 'room_closed' | 'ended' | 'room_full' | 'banned' | 'outdated' | 'other'
  | 'unsaved' | 'failed' | 'mismatch' | 'update' | 'again' | 'reload' | 'dismiss', string>>;

export interface Overlay {
  /**
   * Shows a room's interruptions, notices and end, and returns its argument. Given a join that is still pending, it also
   * shows a refusal. A room that the page leaves needs no message, and gets none.
   */
  watch<R extends { readonly id: string } | Promise<{ readonly id: string }>>(room: R): R;
  /** Shows a text for some seconds. */
  say(text: string): void;
  /** Blocks the page, says why, and offers to join again, which reloads the page. */
  end(why: Why): void;
  /** Its children appear in the dialog of `end`, and stay usable. */
  readonly element: HTMLElement;
}

/**
 * Tells the player about the connection, the operators' notices, and the end of the client or of a watched membership.
 * After a deploy it reloads the page, as soon as all inputs of the watched rooms are saved and the player is not typing.
 */
export function showOverlay(client: Client, texts?: Partial<typeof TEXTS>): Overlay;

/** Returns a sentence for the player, followed by the server's own words. */
export function explain(why: Why, texts?: typeof TEXTS): string;
