package signin

import (
	"fmt"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/ops/access"
	"github.com/limpet-games/limpet/internal/ops/guest"
	"github.com/limpet-games/limpet/wire"
)

// wave is the rules of a game in which the user numbered N is marked at revision N.
type wave struct {
	mu       sync.Mutex
	revision uint64
	changed  chan struct{}
}

func (*wave) Unknown() *wire.Error { return nil }
func (*wave) Now() time.Time       { return time.Now() }
func (w *wave) floor() uint64      { return w.revision - min(w.revision, access.MaxMarks) }

func (w *wave) Marks(user string) access.Marks {
	w.mu.Lock()
	defer w.mu.Unlock()
	m := access.Marks{Floor: w.floor(), Current: w.revision}
	if at, _ := strconv.ParseUint(user, 10, 64); at > m.Floor && at <= w.revision {
		m.Own = at
	}
	return m
}

func (w *wave) MarkedSince(since uint64) (users []string, current uint64, changed <-chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.floor() > since {
		users = append(users, "")
	}
	for at := max(since, w.floor()) + 1; at <= w.revision; at++ {
		users = append(users, fmt.Sprint(at))
	}
	return users, w.revision, w.changed
}

// mark marks n more users at once, and waits until the Checker has seen that.
func (w *wave) mark(n uint64) {
	w.mu.Lock()
	close(w.changed)
	w.revision, w.changed = w.revision+n, make(chan struct{})
	w.mu.Unlock()
	synctest.Wait()
}

func TestAWaveOfSignInsCostsOtherPlayersNoLookup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &wave{changed: make(chan struct{})}
		c := checker(w, AccountKind)
		c.Drop = func(string) {}
		go func() { _ = c.Run(t.Context()) }()
		trusts := func(user any, checked uint64) bool {
			_, ok := c.Trust(guest.Token{Secret: guest.NewSecret(), User: fmt.Sprint(user), Signed: true, Checked: checked})
			return ok
		}
		checkEnded := func() {
			for at := uint64(1); at <= w.revision; at += 997 {
				if trusts(at, at-1) {
					t.Fatalf("at revision %d, the token that ended at %d is trusted", w.revision, at)
				}
			}
		}
		for w.revision < 3*historySize {
			w.mark(access.MaxMarks)
			if since := max(1, w.revision-min(w.revision, historySize)); !trusts("bystander", since) || !trusts(since, since) {
				t.Fatalf("at revision %d, a valid token of revision %d needs a lookup", w.revision, since)
			}
			checkEnded()
		}
		if n := len(c.history.newer) + len(c.history.older); n > 2*(historySize+access.MaxMarks) {
			t.Errorf("the history has %d users", n)
		}
		w.revision += 3 * access.MaxMarks // as after a partition
		checkEnded()
		w.mark(0)
		checkEnded()
	})
}
