package rooms

import api "github.com/limpet-games/limpet/rooms"

// stands is a room whose members all watch the same game, without a part in it.
type stands struct {
	bodies
	view struct{ Bodies map[api.MemberID]*Body } `cbor:"-"`
}

func (g *stands) Shared() api.View {
	g.view.Bodies = g.all
	return &g.view
}

func (*stands) join(api.Room, api.Member, []byte) error  { return nil }
func (*stands) Leave(api.Room, api.Member, api.Reason)   {}
func (*stands) input(api.Room, api.Member, []byte) error { return nil }
