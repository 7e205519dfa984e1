package admin

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"testing/synctest"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/test/support/wait"
)

// lostReplies is a store whose changes take effect and are not confirmed.
type lostReplies struct{ fakeTables }

func (s *lostReplies) ChangeTable(ctx context.Context, name string, from, to uint64, rows map[string][]byte) error {
	return errors.Join(s.fakeTables.ChangeTable(ctx, name, from, to, rows), context.DeadlineExceeded)
}

func TestUnconfirmedBanIsNotRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		host := startPlayed(t, "host-1", directory.RoleHost, "", &lostReplies{}, nil)
		host.post(t, "/api/v1/bans", `{"user": "ann", "for": 60}`, "504")
		host.seesBans(t, "ann")
	})
}

// TestNodesWithoutStoreKnowNoRules: hosts that start during an outage don't convince each other that nobody is banned.
func TestNodesWithoutStoreKnowNoRules(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		key := tokenFile(t, "a secret of the whole cluster, long enough")
		store := &fakeTables{}
		startPlayed(t, "earlier", directory.RoleHost, "", store, nil).post(t, "/api/v1/bans", `{"user": "ann", "for": 3600}`, "201")
		store.set(func(f *fakeTables) { f.away = true })
		a := startPlayed(t, "host-1", directory.RoleHost, key, store, nil)
		b := startPlayed(t, "host-2", directory.RoleHost, key, store, nil, a.Members.Addr())
		wait.For(t, "the hosts are ready", func() error {
			if len(a.Members.View().Hosts) != 2 {
				return errors.New("not all are seen")
			}
			return errors.Join(a.access.Ready(), b.access.Ready())
		})
		join := func(n *played, user string) error {
			if e := n.access.Admit(&peer.Attach{Room: "chat/a", Why: peer.WhyJoin, User: user}); e != nil {
				return e
			}
			return nil
		}
		for _, n := range []*played{a, b} {
			if join(n, "ann") == nil {
				t.Errorf("%s admits a banned user", n.ID)
			}
			if status, body := n.get(t, "/api/v1/bans"); status != http.StatusServiceUnavailable {
				t.Errorf("%s lists bans: %d %s", n.ID, status, body)
			}
		}
		store.set(func(f *fakeTables) { f.away = false })
		wait.For(t, "others may join", func() error { return join(a, "bob") })
		if join(a, "ann") == nil {
			t.Error("a banned user is admitted once the store is back")
		}
	})
}
