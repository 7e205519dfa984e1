package wire

// Settings is a part of the settings of a room that a client creates. The parts together have at most MaxPayload bytes.
// A Join with the same Ref, ModeCreate and no name follows the last one.
type Settings struct {
	Ref  uint32
	ID   Instance // random; a client that sends the creation again keeps it
	Name string   // of the room; if it is empty, the gateway chooses one
	Part []byte
}

// HasSettings reports whether f completes a series of [Settings].
func (f Join) HasSettings() bool { return f.Mode == ModeCreate && f.Name == "" }

// Append encodes the frame onto b.
func (f Settings) Append(b []byte) []byte {
	b = be.AppendUint32(append(b, byte(TypeSettings)), f.Ref)
	b = AppendStr8(append(b, f.ID[:]...), f.Name)
	return append(b, f.Part...)
}

// DecodeSettings decodes a message of TypeSettings. It does not check the name, because only the join gets a response.
func DecodeSettings(msg []byte) (Settings, error) {
	r := body(msg)
	f := Settings{Ref: r.U32("ref")}
	copy(f.ID[:], r.Fixed("id", len(f.ID)))
	f.Name = r.Str8("name", 255)
	f.Part = r.Rest("part", MaxInput)
	return done(f, &r, "settings")
}
