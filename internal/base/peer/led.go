package peer

import "github.com/limpet-games/limpet/wire"

// Led is appended to a KindLeft or KindRefused body with wire.CodeKicked when the member was transferred to another
// room:
//
//	str8 kind | str8 name | u64 incarnation | u64 epoch | u32 generation
//
// The member resumes in that room with a token of that generation.
type Led struct {
	Room        wire.RoomID
	Incarnation wire.Incarnation
	Epoch       wire.Epoch
	Generation  wire.Generation
}

// Append encodes the fields onto the body of a KindLeft or KindRefused.
func (f Led) Append(b []byte) []byte {
	b = wire.AppendStr8(wire.AppendStr8(b, f.Room.Kind()), f.Room.Name())
	b = be.AppendUint64(be.AppendUint64(b, uint64(f.Incarnation)), uint64(f.Epoch))
	return be.AppendUint32(b, uint32(f.Generation))
}

// DecodeLed decodes the transfer fields at the end of a body of the given kind. It returns false if they are absent.
func DecodeLed(kind Kind, p []byte) (f Led, ok bool) {
	r := wire.NewReader(p)
	readWho(&r)
	r.U16("code")
	if kind == KindRefused {
		r.U32("retry")
	}
	r.Str16("text", wire.MaxReasonLen)
	name, room := r.Str8("kind", wire.MaxKindLen), r.Str8("name", wire.MaxRoomNameLen)
	if r.Err() == nil {
		r.Fail(wire.CheckKind(name))
		r.Fail(wire.CheckName(room))
	}
	f = Led{Room: wire.Room(name, room), Incarnation: wire.Incarnation(r.U64("incarnation"))}
	f.Epoch, f.Generation = wire.Epoch(r.U64("epoch")), wire.Generation(r.U32("generation"))
	return f, r.Err() == nil
}
