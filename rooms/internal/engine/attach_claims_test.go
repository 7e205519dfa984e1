package engine

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// claimsEcho sends each member its claims. A join waits until proceed is closed.
type claimsEcho struct {
	tally
	proceed chan struct{}
}

func (c *claimsEcho) Join(_ rooms.Room, m rooms.Member, _ []byte) error {
	<-c.proceed
	m.Send(m.Claims())
	return nil
}

func TestQueuedJoinKeepsItsClaims(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, proceed := tallyKind(), make(chan struct{})
		k.New = func() rooms.Handler { return &claimsEcho{proceed: proceed} }
		h := start(t, newMemStore(), "a#1", k)
		activate(t, h.Host, "tally/one", wire.ModeJoinOrCreate, 0)
		l, all := newPipe(h.Host), []string{`{"role":"admin"}`, `{"role":"guest"}`}
		for i, claims := range all {
			a := peer.Attach{Handle: 7, Member: wire.MemberID(i + 1), Generation: 1, Room: "tally/one", Claims: []byte(claims)}
			l.send(peer.KindAttach, a.Append(nil))
		}
		close(proceed)
		synctest.Wait()
		for _, claims := range all {
			if got := l.messages(7); !slices.Contains(got, claims) {
				t.Errorf("the room saw the claims %q, want %s among them", got, claims)
			}
		}
	})
}
