package snapshot

// Encoder encodes the successive checkpoints of one room. It is safe for concurrent use.
//
// Deprecated: use [AppendEncoded], which it calls.
type Encoder struct {
	// MaxBytes is ignored.
	MaxBytes int
}

// Append is like AppendEncoded.
func (*Encoder) Append(b []byte, h Header, state []byte) ([]byte, error) {
	return AppendEncoded(b, h, state)
}
