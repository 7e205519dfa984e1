package wire

// JoinKey identifies a join across connections. It is the optional end of a [Join] or a [Find].
type JoinKey struct {
	ID    Instance // random; a client that sends the join again keeps it
	Flags JoinFlags
}

// JoinFlags modify a join. Receivers ignore unknown ones.
type JoinFlags uint8

// The flags of a join.
const (
	JoinRepeated JoinFlags = 1 // an earlier attempt with this ID may have succeeded
	JoinReclaim  JoinFlags = 2 // prefer a seat that a room holds for the same user
)

// Append encodes k onto b, which ends with a Join or a Find. It appends nothing for the zero JoinKey.
func (k JoinKey) Append(b []byte) []byte {
	if k == (JoinKey{}) {
		return b
	}
	return append(append(b, k.ID[:]...), byte(k.Flags))
}

// joinKey reads the end of a Join or a Find. It returns the zero JoinKey if the frame has none.
func (r *Reader) joinKey() (k JoinKey) {
	if r.Len() > len(k.ID) {
		copy(k.ID[:], r.Fixed("id", len(k.ID)))
		k.Flags = JoinFlags(r.U8("flags"))
	}
	return k
}
