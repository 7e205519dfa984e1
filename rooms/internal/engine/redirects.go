package engine

import (
	"sync"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/sys/recent"
	"github.com/limpet-games/limpet/wire"
)

const (
	maxRedirects = 8192        // the oldest is evicted
	redirectFor  = time.Minute // longer than lookups can be stale
)

// redirects remembers where rooms have migrated, for gateways with stale routes.
type redirects struct {
	mu   sync.Mutex
	last recent.Map[wire.RoomID, redirect] // guarded by mu
}

type redirect struct {
	loc   directory.Location
	until time.Time
}

func newRedirects() *redirects {
	return &redirects{last: recent.NewMap[wire.RoomID, redirect](maxRedirects)}
}

func (t *redirects) put(loc directory.Location) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.last.Put(loc.Room, redirect{loc, time.Now().Add(redirectFor)})
}

func (t *redirects) find(id wire.RoomID) (directory.Location, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	at, ok := t.last.Get(id)
	return at.loc, ok && time.Now().Before(at.until)
}

// movedTo encodes the message that redirects a gateway. epoch is that of the ended instance.
func movedTo(handle wire.Handle, epoch wire.Epoch, loc directory.Location) []byte {
	return peer.Moved{
		Handle: handle, Epoch: epoch, Next: loc.Epoch, Incarnation: loc.Incarnation,
		Node: string(loc.Node), Addr: loc.Addr,
	}.Append(nil)
}

// sendRedirect sends the room's new location to a gateway with a stale route, before its attach is rejected.
func (g *gatewayLink) sendRedirect(a peer.Attach) {
	if loc, ok := g.owner.redirects.find(a.Room); ok && loc.Epoch > 0 {
		// If this fails, so does the rejection, which closes the link.
		_ = g.link.Send(peer.KindMoved, movedTo(a.Handle, loc.Epoch-1, loc), nil)
	}
}
