// JSON.parse rounds integers beyond 2^53. Here they become decimal strings, as in the shared state.

const MAY_BE_WIDE = /\d\t|\d{16}/;
const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|(-?\d+)([.eE][\d.eE+-]*)?(\t)?/g; // a string, or a number with its fraction and its mark

/**
 * Parses JSON without changing the digits of any integer. A room marks its wide integers with a tab after them. Without
 * the mark, a long integer may be a float, so it stays a number if that has the same digits.
 * @param {string} text
 * @returns {any}
 */
export function parseJSON(text) {
  const parsed = JSON.parse(text); // it also ensures that the strings end, which keeps the search linear
  if (!MAY_BE_WIDE.test(text)) return parsed;
  const exact = text.replace(TOKEN, (token, digits, fraction, mark) => {
    const isInteger = digits !== undefined && fraction === undefined;
    return isInteger && (mark || isRounded(digits)) ? `"${digits}"` : token;
  });
  return exact === text ? parsed : JSON.parse(exact);
}

/** Reports whether an integer of up to 64 bits has other digits as a number. @param {string} digits */
const isRounded = (digits) => digits.length >= 16 && digits.length <= 20 && String(Number(digits)) !== digits;
