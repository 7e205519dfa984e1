package routing

import (
	"github.com/limpet-games/limpet/gateway/internal/resumetoken"
	"github.com/limpet-games/limpet/gateway/internal/socket"
	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// A room may attach a member that it has transferred, to send its last responses. If that session breaks before the
// redirect, its epoch and generation could pass for those of the member's next stay in the room. So it presents values
// that precede every such stay: its reattach this epoch, and its token this generation.
const (
	departedEpoch      wire.Epoch      = 1
	departedGeneration wire.Generation = 1
)

// transferLocked ends a membership because the room has transferred the member, and sends the client the destination.
func (r *route) transferLocked(s *session, led peer.Led) {
	s.conn.player().Note(history.Left, r.room, s.member, "transferred to "+string(led.Room))
	r.endWithLocked(s, socket.Encode(s.conn.transferFrame(0, r.handle, s.member, led, s.data)))
}

// transferFrame returns the frame that sends a client to another room. Its token is valid there regardless of the
// player's own grants, because the room has decided the transfer.
func (c *Client) transferFrame(ref uint32, h wire.Handle, m wire.MemberID, led peer.Led, data string) wire.Led {
	kind, name := led.Room.Kind(), led.Room.Name()
	return wire.Led{Ref: ref, Handle: h, Kind: kind, Name: name, Token: c.player().IssueToken(resumetoken.Token{
		Room: led.Room, Incarnation: led.Incarnation, Epoch: led.Epoch, Member: m, Generation: led.Generation,
		Invited: !c.player().MayBeIn(led.Room),
	}, data)}
}
