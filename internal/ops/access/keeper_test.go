package access

import (
	"context"
	"maps"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/snapshot"
)

// memTable is a store with one table.
type memTable struct {
	now    snapshot.Table
	before func() // called before the next change
}

func (m *memTable) Table(_ context.Context, _ string, known uint64) (snapshot.Table, error) {
	if m.now.Revision == known {
		return snapshot.Table{Revision: known}, nil
	}
	return snapshot.Table{Revision: m.now.Revision, Rows: maps.Clone(m.now.Rows)}, nil
}

func (m *memTable) ChangeTable(_ context.Context, _ string, from, to uint64, rows map[string][]byte) error {
	if f := m.before; f != nil {
		m.before = nil
		f()
	}
	if m.now.Revision != from {
		return snapshot.ErrTableChanged
	}
	if m.now.Rows == nil {
		m.now.Rows = map[string][]byte{}
	}
	m.now.Revision = to
	maps.Copy(m.now.Rows, rows)
	maps.DeleteFunc(m.now.Rows, func(_ string, data []byte) bool { return len(data) == 0 })
	return nil
}

func keeperAt(store snapshot.Tables) *Keeper {
	return New(Config{Store: store, Metrics: prometheus.NewRegistry(),
		Cluster: &daemon.Cluster{Log: zerolog.Nop(), Mesh: link.New(link.Config{Self: "a#1", Cluster: "test"})}})
}

// finds has a keeper compare its rules with the store's, and reports whether a user is banned then.
func (k *Keeper) finds(t *testing.T, user string) bool {
	t.Helper()
	if _, err := k.refreshFromStore(t.Context()); err != nil {
		t.Fatal(err)
	}
	return k.Rules().Ban(user, k.Now()) != nil
}

// A store that loses its last writes gets the bans back from any host, and a host that begins anew finds them there.
func TestStoreGetsBansBack(t *testing.T) {
	store := new(memTable)
	a, b := keeperAt(store), keeperAt(store)
	if _, _, err := a.SetBan(t.Context(), Ban{User: "ann"}, time.Hour); err != nil {
		t.Fatal(err)
	}
	if !a.finds(t, "ann") || !b.finds(t, "ann") {
		t.Fatal("not every host knows the ban")
	}
	store.now = snapshot.Table{}
	// Both write it again at once, while an operator bans somebody else.
	store.before = func() { b.finds(t, "ann") }
	if _, _, err := a.SetBan(t.Context(), Ban{User: "bob"}, time.Hour); err != nil {
		t.Fatal(err)
	}
	next := keeperAt(store)
	for _, user := range []string{"ann", "bob"} {
		if !next.finds(t, user) {
			t.Errorf("%s's ban is lost", user)
		}
	}
	if _, err := a.Lift(t.Context(), "ann"); err != nil || b.finds(t, "ann") {
		t.Errorf("still banned: %v", err)
	}
}

func TestTheLongerBanApplies(t *testing.T) {
	store := new(memTable)
	for _, step := range []struct {
		length       time.Duration
		reason, want string
	}{{24 * time.Hour, "day", "day"}, {time.Hour, "hour", "day"}, {48 * time.Hour, "days", "days"}} {
		k := keeperAt(store) // which has not heard of the earlier ones
		b, _, err := k.SetBan(t.Context(), Ban{User: "ann", Reason: step.reason}, step.length)
		if err != nil || b.Reason != step.want || k.Rules().Ban("ann", k.Now()).Reason != step.want {
			t.Errorf("after a ban for %s: %+v, %v; want %s", step.length, b, err, step.want)
		}
	}
}
