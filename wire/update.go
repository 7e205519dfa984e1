package wire

// Update tells a client that the game has another version for it. The zero Update withdraws an earlier one.
type Update struct {
	Current string // the game's version; it may be empty if Page is set
	Page    string // the hash of the page that all gateways serve, if the client has reported another
}

// Append encodes the frame onto b.
func (f Update) Append(b []byte) []byte {
	return AppendStr8(AppendStr8(append(b, byte(TypeUpdate)), f.Current), f.Page)
}

// DecodeUpdate decodes a message of TypeUpdate.
func DecodeUpdate(msg []byte) (Update, error) {
	r := body(msg)
	return done(Update{r.Str8("current", 255), r.Str8("page", 255)}, &r, "update")
}
