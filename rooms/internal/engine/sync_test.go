package engine

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// atlas sends as many pages as a member's name has letters, the first of them in Join.
type atlas struct{ tally }

const atlasPage = 64<<10 - peer.SyncMessageCost

func (*atlas) Join(_ rooms.Room, m rooms.Member, _ []byte) error {
	if m.User() != "" {
		m.Send(make([]byte, atlasPage))
	}
	return nil
}

func (*atlas) Sync(_ rooms.Room, m rooms.Member) {
	for i := 1; i < len(m.User()); i++ {
		m.Send(make([]byte, atlasPage))
	}
	if m.User() == strings.Repeat("y", 128) {
		m.Send(nil)
	}
}

func TestLargeSyncIsMarkedAndBounded(t *testing.T) {
	for name, c := range map[string]struct {
		user         string
		marks, pages int
		kicked       bool
	}{
		"small":        {"", 0, 0, false},
		"at the limit": {strings.Repeat("x", 128), 2, 128, false},
		"above it":     {strings.Repeat("y", 128), 2, 128, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := start(t, newMemStore(), "a#1", rooms.Kind{Name: "atlas", New: func() rooms.Handler { return &atlas{} }, Routes: tallyRoutes})
				activate(t, h.Host, "atlas/a", wire.ModeCreate, 0)
				l := newPipe(h.Host)
				p := newPlayer(l, l.ear, "atlas/a", 1, 1)
				p.user = c.user
				p.attach(t, peer.WhyJoin, wire.Attach{})
				time.Sleep(2 * time.Second)
				marks, pages, kicked := 0, 0, false
				for _, got := range l.list() {
					switch {
					case got.kind == peer.KindSync:
						marks++
					case got.kind == peer.KindOutput && marks == 1:
						pages++
					case got.kind == peer.KindOutput:
						t.Error("a message is outside of the marks")
					case got.kind == peer.KindLeft:
						kicked = got.code == wire.CodeKicked && strings.Contains(got.text, "Sync has")
					}
				}
				if marks != c.marks || pages != c.pages || kicked != c.kicked {
					t.Errorf("%d marks, %d pages, kicked: %v", marks, pages, kicked)
				}
			})
		})
	}
}
