// UTF-8, with the platform's classes where they exist.
import { getGlobal } from './globals.js';

/** @param {string} name @param {any[]} args */
function construct(name, ...args) {
  try { return new (getGlobal(name))(...args); } catch { return undefined; }
}

const encoder = construct('TextEncoder'), decoder = construct('TextDecoder', 'utf-8', { ignoreBOM: true });

/** @type {(text: string) => Uint8Array} */
export const encodeText = encoder ? (text) => encoder.encode(text) : encodeUTF8;

/** Keeps a byte order mark. @type {(bytes: Uint8Array) => string} */
export const decodeText = decoder ? (bytes) => decoder.decode(bytes) : decodeUTF8;

const REPLACEMENT = 0xfffd;

/** Encodes as TextEncoder does. @param {string} text */
export function encodeUTF8(text) {
  const bytes = [];
  for (const char of String(text)) {
    let c = /** @type {number} */ (char.codePointAt(0));
    if (c >= 0xd800 && c < 0xe000) c = REPLACEMENT; // half of a surrogate pair
    const more = c < 0x80 ? 0 : c < 0x800 ? 1 : c < 0x10000 ? 2 : 3;
    bytes.push([0, 0xc0, 0xe0, 0xf0][more] | c >> 6 * more);
    for (let i = more - 1; i >= 0; i--) bytes.push(0x80 | c >> 6 * i & 0x3f);
  }
  return Uint8Array.from(bytes);
}

/** Decodes as TextDecoder does: each invalid sequence becomes U+FFFD. @param {Uint8Array} bytes */
export function decodeUTF8(bytes) {
  let text = '';
  for (let at = 0; at < bytes.length;) {
    const lead = bytes[at++];
    let more = lead < 0xc2 || lead > 0xf4 ? 0 : lead < 0xe0 ? 1 : lead < 0xf0 ? 2 : 3;
    let c = more > 0 ? lead & 0x3f >> more : lead < 0x80 ? lead : REPLACEMENT;
    // The range of the second byte rules out overlong forms, surrogates and anything above U+10FFFF.
    let min = lead === 0xe0 ? 0xa0 : lead === 0xf0 ? 0x90 : 0x80, max = lead === 0xed ? 0x9f : lead === 0xf4 ? 0x8f : 0xbf;
    for (; more > 0 && bytes[at] >= min && bytes[at] <= max; more--, min = 0x80, max = 0xbf) c = c << 6 | bytes[at++] & 0x3f;
    text += String.fromCodePoint(more > 0 ? REPLACEMENT : c);
  }
  return text;
}
