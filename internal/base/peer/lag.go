package peer

import "github.com/limpet-games/limpet/wire"

// ViewSize is the length of the view time that precedes the payload in a body of KindTimedInput or KindTimedRequest.
const ViewSize = 8

// AppendView appends a view time to a body of KindInput or KindRequest that has no payload yet.
func AppendView(b []byte, view wire.Version) []byte { return be.AppendUint64(b, uint64(view)) }

// CutView splits what DecodeInput or DecodeRequest returns as the payload of a timed message. p must have at least
// ViewSize bytes.
func CutView(p []byte) (view wire.Version, payload []byte) {
	return wire.Version(be.Uint64(p)), p[ViewSize:]
}

// AppendEcho encodes a body of KindEcho.
func AppendEcho(b []byte, w Who, nonce uint32) []byte { return be.AppendUint32(appendWho(b, w), nonce) }

// DecodeEcho decodes a body of KindEcho.
func DecodeEcho(p []byte) (w Who, nonce uint32, err error) {
	r := wire.NewReader(p)
	w, nonce = readWho(&r), r.U32("nonce")
	return w, nonce, named(&r, "echo")
}

// AppendAges encodes a body of KindAges.
func AppendAges(b []byte, w Who, list []byte) []byte { return append(appendWho(b, w), list...) }

// DecodeAges decodes a body of KindAges. list aliases p.
func DecodeAges(p []byte) (w Who, list []byte, err error) {
	r := wire.NewReader(p)
	w, list = readWho(&r), r.Rest("list", wire.MaxInput)
	return w, list, named(&r, "ages")
}
