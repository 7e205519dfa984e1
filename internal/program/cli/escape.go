package cli

import (
	"io"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/limpet-games/limpet/internal/node/daemon"
)

// terminalJSON writes JSON that may contain player-supplied text, escaped so that it is safe for a terminal.
type terminalJSON struct{ w io.Writer }

// Write writes whole JSON values.
func (t terminalJSON) Write(b []byte) (int, error) {
	if _, err := t.w.Write(escapeJSON(b)); err != nil {
		return 0, err
	}
	return len(b), nil
}

// escapeJSON escapes the characters that a terminal would interpret or hide, such as control and bidirectional
// formatting characters. They occur only inside strings, so the JSON value is unchanged.
func escapeJSON(b []byte) []byte {
	out := b[:0:0]
	done := 0
	for i := 0; i < len(b); {
		r, n := rune(b[i]), 1
		if ' ' <= r && r <= '~' {
			i++
			continue
		} else if r >= utf8.RuneSelf {
			r, n = utf8.DecodeRune(b[i:])
		}
		if r != '\n' && !unicode.IsGraphic(r) || r == utf8.RuneError {
			out = append(out, b[done:i]...)
			for _, unit := range utf16.AppendRune(nil, r) {
				out = append(out, `\u`...)
				for shift := 12; shift >= 0; shift -= 4 {
					out = append(out, "0123456789abcdef"[unit>>shift&15])
				}
			}
			done = i + n
		}
		i += n
	}
	if done == 0 {
		return b
	}
	return append(out, b[done:]...)
}

// escaped returns streams that escape control characters, because errors and responses often quote players.
func (s Streams) escaped() Streams {
	s.Out, s.Err = daemon.TerminalText{W: s.Out}, daemon.TerminalText{W: s.Err}
	return s
}

// unescaped returns the stream for a command's own control sequences.
func unescaped(w io.Writer) io.Writer {
	if t, ok := w.(daemon.TerminalText); ok {
		w = t.W
	}
	if a, ok := w.(adviser); ok {
		w = a.w
	}
	return w
}
