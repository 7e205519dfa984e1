package profiles

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/wire"
)

func TestCacheHoldsAMillionGuestsForADay(t *testing.T) {
	guests := 1_000_000
	if testing.Short() {
		guests = 3 * buckets
	}
	synctest.Test(t, func(t *testing.T) {
		var c cache
		room := func(n int) wire.RoomID { return wire.RoomID(fmt.Sprintf("profile/guest~%024d", n)) }
		set := func(n int, name string) {
			c.set(room(n), entry{[]byte(room(n)), []byte(name), wire.Epoch(n), true}.encode())
		}
		for n := range guests {
			set(n, "salty gull")
		}
		for n := 0; n < guests; n += 100 {
			set(n, "renamed")
			c.set(room(n+1), nil)
		}
		for n := 0; n < guests; n += 100 {
			for i, want := range []string{"renamed", "", "salty gull"} {
				if e, _ := c.get(room(n + i)); string(e.terms) != want {
					t.Fatalf("guest %d is %q, want %q", n+i, e.terms, want)
				}
			}
		}
		time.Sleep(cacheLifetime + time.Second)
		if _, found := c.get(room(0)); found {
			t.Error("a name is kept for longer than the manual says")
		}
	})
}
