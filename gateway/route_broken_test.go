package gateway

import (
	"testing"
	"time"

	"github.com/limpet-games/limpet/wire"
)

// Members of a room that does not load any more are told so and keep their places,
// however long it takes to mend it; who joins hears it at once.
func TestMembersWaitForABrokenRoom(t *testing.T) {
	simulate(t, func(t testing.TB) {
		const findFor = 100 * time.Millisecond
		n := start(t, limits(func(l *Limits) { l.FindFor, l.CutOff = findFor, findFor }))
		h1, h2 := startHost(t, "h1#1"), startHost(t, "h2#1")
		n.dir.put(h1.at(room, 10))
		p := n.connect()
		j, _ := p.join(h1, 10)
		n.dir.mu.Lock()
		n.dir.gone["h1#1"] = true
		n.dir.mu.Unlock()
		n.dir.refuse(&wire.Error{Code: wire.CodeRoomBroken, RetryMS: 2000, Text: "the room's saved state does not load"})
		h1.stop()
		for since := time.Now(); time.Since(since) < 5*findFor; {
			f, err := wire.DecodeWaiting(p.next(wire.TypeWaiting))
			if err != nil || f.Handle != j.Handle || f.Code != wire.CodeRoomBroken {
				t.Fatalf("waiting: %+v, %v", f, err)
			}
		}
		q := n.connect()
		q.send(wire.Join{Ref: 1, Mode: wire.ModeJoin, Kind: "chat", Name: "r1"})
		if e := q.nextError(wire.CodeRoomBroken); e.RetryMS != 2000 {
			t.Errorf("error: %+v", e)
		}

		n.dir.refuse(nil)
		n.dir.put(h2.at(room, 11))
		b := h2.nextAttach()
		if b.Member != j.Member {
			t.Fatalf("attach of %d, want %d", b.Member, j.Member)
		}
		b.accept(1, 11, wire.HowRewound, 0)
		for {
			msg, err := p.read()
			if err != nil {
				t.Fatal(err)
			}
			if wire.TypeOf(msg) == wire.TypeAttached {
				break
			}
		}
	})
}
