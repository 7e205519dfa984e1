package history

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestForgetDeletesOneUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := New(nil)
		const each = 3000 // several blocks
		for range each {
			l.Add(Event{What: Connected, User: "ann", Text: "198.51.100.7"})
			l.Add(Event{What: Joined, User: "joanna", Room: "chat/ann"})
		}
		l.Add(Event{What: Lag, Room: "profile/ann"})
		l.Add(Event{What: Order, User: "ann"})
		l.Forget("ann")
		l.Add(Event{What: Disconnected, User: "ann"})
		count := func(f Filter) int {
			f.Players = true
			return len(l.Find(f).Events)
		}
		if ann, all := count(Filter{User: "ann"}), count(Filter{}); ann != 1 || all != each+1 {
			t.Errorf("%d events of ann and %d in all, want only the order and the %d of joanna", ann, all, each)
		}
		time.Sleep(forgottenFor)
		if l.Add(Event{What: Connected, User: "ann"}); count(Filter{User: "ann"}) != 2 {
			t.Error("a user who returns has no history")
		}
	})
}
