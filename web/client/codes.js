// The protocol's codes. Those below 4000 concern a request or a room; the others close the connection.

/** Names by the first code of their range, in order. */
const NAMES = {
  0: 'none',
  100: 'bad_frame bad_request unknown_kind no_room room_exists not_member too_many_rooms too_big unauthorized bad_token ' +
    'token_expired refused already_member too_many_lists bad_state old_client',
  200: 'room_full room_locked busy unavailable timeout kind_unavailable rate_limited room_broken maintenance full',
  300: 'left kicked room_closed ended replaced grace_over state_lost',
  400: 'input_failed answer_lost',
  4000: 'shutdown slow idle overload cut_off hello_late not_yet',
  4500: 'protocol_error bad_version not_authorized message_too_big flood banned expelled outdated',
};

export const codeName = (code) => NAMES[code - code % 100]?.split(' ')[code % 100] ?? 'unknown';

/** The code of a join that waits for a place in a full cluster. */
export const FULL = 209;

/** The close code for a client below the game's minimum version. */
export const OUTDATED = 4507;

/** Reports whether a retry of the same request may succeed. */
export const isRetryable = (code) => code >= 200 && code < 300;

/** Reports whether a close code is permanent, so that the client must not reconnect. */
export const isFinalClose = (code) => code >= 4500 && code < 5000;

/** The error with which a request was rejected or a membership ended. */
export class LimpetError extends Error {
  constructor(code, text = '', retryMs = 0) {
    super(text ? `${codeName(code)}: ${text}` : codeName(code));
    this.name = 'LimpetError';
    this.code = code;
    this.reason = codeName(code);
    this.text = text;
    this.retryMs = retryMs;
    this.retryable = isRetryable(code);
  }
}
