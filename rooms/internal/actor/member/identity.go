package member

import (
	"cmp"

	"github.com/limpet-games/limpet/internal/base/peer"
)

// Identity holds the contents of a member's token, and tells its join from others.
type Identity struct {
	User   string
	Claims []byte // from the current connection
	Seat   string // the seat that the join token named, or ""

	// JoinData is the digest of a user's join data, because a seat comes back only to the same join. A member has none if a
	// transfer has brought it, because the game has chosen its data then, or if it has joined before 0.15.0. Any join of its
	// user is the same.
	JoinData peer.Digest
}

// anonymous is the shared identity of members without any token data.
var anonymous Identity

// NewIdentity returns an identity, which retains claims.
func NewIdentity(user string, claims []byte, seat string) *Identity {
	if user == "" && len(claims) == 0 && seat == "" {
		return &anonymous
	}
	return &Identity{User: user, Claims: claims, Seat: seat}
}

// withClaims returns the identity with the claims of another connection.
func (p *Identity) withClaims(claims []byte) *Identity {
	return NewIdentity(p.User, claims, p.Seat).WithJoinData(p.JoinData)
}

// WithJoinData sets the digest of an identity that is not in use yet, and returns it. Only users can reclaim a seat.
func (p *Identity) WithJoinData(d peer.Digest) *Identity {
	if p.User != "" {
		p.JoinData = d
	}
	return p
}

// UserOrGuest returns the name that all memberships of a player share, or "".
func (p *Identity) UserOrGuest() string {
	_, _, guest := peer.CutClient(p.Claims)
	return cmp.Or(p.User, guest)
}

func (p *Identity) names(yield func(string) bool) bool {
	_, address, _ := peer.CutClient(p.Claims)
	return (p.User == "" || yield(p.User)) && (address == "" || yield(address))
}
