package wire

// Version numbers a room's shared states. It is the room's time in milliseconds, and increases within an epoch.
type Version uint64

// StatePosition is the version and epoch of the last shared state that a client applied. Versions of different epochs
// are comparable only if the room reports that one epoch continues the other.
type StatePosition struct {
	StateEpoch Epoch
	Version    Version
}

// Append encodes p onto b as the last fields of a frame. It appends nothing if p is zero.
func (p StatePosition) Append(b []byte) []byte {
	if p == (StatePosition{}) {
		return b
	}
	return be.AppendUint64(be.AppendUint64(b, uint64(p.StateEpoch)), uint64(p.Version))
}

// ReadStatePosition reads a StatePosition from the end of a frame. It returns zero if the fields are absent.
func ReadStatePosition(r *Reader) (p StatePosition) {
	if r.Len() >= 8+8 {
		p.StateEpoch, p.Version = Epoch(r.U64("state epoch")), Version(r.U64("version"))
	}
	return p
}

// StateFlags describe how to apply a piece of shared state. Except for StateMore, they are the same in all pieces of
// one state.
type StateFlags uint8

// The flags of a State.
const (
	StateMore      StateFlags = 1 << iota // more pieces follow; the state is applied when the last arrives
	StateWhole                            // a full state, which replaces the client's
	StateCatchesUp                        // a delta from the position last reported for the client, not from the previous state
)

// State is a piece of a room's shared state:
//
//	u32 handle | u8 flags | u64 version, unless more pieces follow | rest body
//
// The pieces that only this member sees come first. The last piece is the same for all members.
type State struct {
	Handle  Handle
	Flags   StateFlags
	Version Version // 0 if more pieces follow
	Body    []byte
}

// Append encodes the frame onto b.
func (f State) Append(b []byte) []byte {
	b = be.AppendUint32(append(b, byte(TypeState)), uint32(f.Handle))
	b = append(b, byte(f.Flags))
	if f.Flags&StateMore == 0 {
		b = be.AppendUint64(b, uint64(f.Version))
	}
	return append(b, f.Body...)
}

// DecodeState decodes a message of TypeState. The body aliases msg.
func DecodeState(msg []byte) (State, error) {
	r := body(msg)
	f := State{Handle: Handle(r.U32("handle")), Flags: StateFlags(r.U8("flags"))}
	if f.Flags&StateMore == 0 {
		f.Version = Version(r.U64("version"))
	}
	f.Body = r.Rest("body", MaxPayload)
	return done(f, &r, "state")
}

// Owed reports that the gateway dropped state updates because the client reads too slowly. The room's next state update
// catches up.
type Owed struct{ Handle Handle }

// Append encodes the frame onto b.
func (f Owed) Append(b []byte) []byte {
	return be.AppendUint32(append(b, byte(TypeOwed)), uint32(f.Handle))
}

// DecodeOwed decodes a message of TypeOwed.
func DecodeOwed(msg []byte) (Owed, error) {
	r := body(msg)
	return done(Owed{Handle(r.U32("handle"))}, &r, "owed")
}
