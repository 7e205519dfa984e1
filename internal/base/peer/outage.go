package peer

import "github.com/limpet-games/limpet/wire"

// InputMark is an input number in 16 bits, which suffice to compare it with numbers that are less than 32,768 away. The
// zero value stands for an unknown number.
type InputMark uint16

const inputMarks = 1<<16 - 1

// MarkInput returns the mark of n.
func MarkInput(n wire.Input) InputMark { return InputMark(n%inputMarks + 1) }

// Known reports whether m stands for a number.
func (m InputMark) Known() bool { return m != 0 }

// After reports whether m is known, and higher than n.
func (m InputMark) After(n wire.Input) bool {
	ahead := (int(m) - int(MarkInput(n)) + inputMarks) % inputMarks
	return m.Known() && ahead > 0 && ahead <= inputMarks/2
}

// AppendDisplaced encodes a body of KindDetach for a client that the gateway has sent elsewhere, and that is expected to
// resume.
func AppendDisplaced(b []byte, w Who) []byte { return append(AppendDetach(b, w), 1) }

// IsDisplaced reports whether a body of KindDetach is from AppendDisplaced.
func IsDisplaced(p []byte) bool {
	r := wire.NewReader(p)
	readWho(&r)
	return r.Len() > 0 && r.U8("displaced") == 1
}

// AppendSilent is like AppendDisplaced, for a client that had stopped responding before.
func AppendSilent(b []byte, w Who) []byte { return append(AppendDisplaced(b, w), 1) }

// IsSilent reports whether a body of KindDetach is from AppendSilent.
func IsSilent(p []byte) bool {
	r := wire.NewReader(p)
	readWho(&r)
	return r.Len() > 1 && r.U8("displaced") == 1 && r.U8("silent") == 1
}
