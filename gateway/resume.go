package gateway

import (
	"slices"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/gateway/internal/resumetoken"
	"github.com/limpet-games/limpet/gateway/internal/socket"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// maxForged is the maximum number of invalid resume tokens per connection. Tokens of a retired key do not count,
// because a client may have one for each of its rooms.
const maxForged = 8

// handleResume resumes the membership that a token names, and then proceeds like a join (join.go). If several
// connections present the same token, the room decides which one gets the member.
func (c *conn) handleResume(msg []byte) error {
	f, err := wire.DecodeResume(msg)
	if err != nil {
		return c.rejectRequest(msg, err)
	}
	t, err := c.checkResume(f)
	if err != nil {
		e := wire.CodeOf(err)
		c.g.sampledLog.Info().Err(err).Func(c.Describe).Msg("resume rejected")
		c.refuseJoin("resume", f.Ref, e)
		if e.Code == wire.CodeBadToken && e != resumetoken.ErrUnknownKey {
			c.ensureExtra().badTokens++
		}
		if e := c.extra.Load(); e != nil && e.badTokens > maxForged {
			return socket.CloseWith(wire.CloseFlood, "too many invalid resume tokens")
		}
		return nil
	}
	q := c.newRequest("resume", f.Ref)
	// The token proves that the room existed, so a store that does not know the room has lost it. Instances older
	// than the token's epoch must not respond: a partitioned host does not know about seats reserved since.
	q.Lookup = directory.Request{Room: t.Room, Mode: wire.ModeJoin, After: max(wire.Epoch(t.Incarnation), t.Epoch) - 1}
	q.Why, q.Member, q.Generation, q.TokenEpoch, q.Incarnation, q.Invited = peer.WhyResume, t.Member, t.Generation, t.Epoch, t.Incarnation, t.Invited
	q.At, q.State, q.Data = f.At, f.State, slices.Clone(f.Data)
	c.start(q)
	return nil
}

// checkResume verifies a resume token and checks the frame against it.
func (c *conn) checkResume(f wire.Resume) (resumetoken.Token, error) {
	t, err := c.g.tokens.Verify(f.Token, c.g.cfg.Mesh.Clock().At(time.Now()))
	switch {
	case err != nil:
		return t, err
	case t.User != c.resumeUser():
		return t, wire.Refuse(wire.CodeUnauthorized, "the resume token belongs to another user")
	case t.Data != resumetoken.HashData(f.Data):
		return t, wire.Refuse(wire.CodeBadToken, "the join data does not match the resume token")
	case max(f.At.Epoch, f.State.StateEpoch) > t.Epoch:
		return t, wire.Refuse(wire.CodeBadRequest, "the position is newer than the resume token")
	}
	if e := c.id.mayBeIn(t.Room.Kind(), t.Room.Name()); e != nil && !t.Invited {
		return t, e
	}
	return t, nil
}

// SetTokenKeys replaces the keys for resume tokens while the gateway runs. The first key signs; all keys verify.
func (g *Gateway) SetTokenKeys(keys [][]byte) error {
	defer g.deriveGuestKeys()
	return g.tokens.SetKeys(keys)
}

// IssueToken implements routing.Player. The expiry uses the cluster clock, because another
// gateway may verify the token.
func (c *conn) IssueToken(t resumetoken.Token, data string) []byte {
	now := c.g.cfg.Mesh.Clock().At(time.Now())
	t.User, t.Data, t.Expires = c.resumeUser(), resumetoken.HashData([]byte(data)), now.Add(c.g.limits.TokenFor).Unix()
	return c.g.tokens.Issue(t)
}
