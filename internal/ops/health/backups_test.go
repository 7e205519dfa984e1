package health

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/dispatch"
)

func TestCheckBackups(t *testing.T) {
	for _, c := range []struct {
		status *api.Backups
		want   string
	}{
		{nil, ""},
		{&api.Backups{}, ""}, // they are off
		{&api.Backups{Remote: &api.RemoteBackups{Bytes: 9, LimitBytes: 10}}, ""},
		{&api.Backups{Remote: &api.RemoteBackups{Error: "disk error", Overdue: true}}, "backups_fail: disk error; there is no backup yet"},
		{&api.Backups{Remote: &api.RemoteBackups{To: "/b", Overdue: true, AgeMS: new(int64(9_000_000))}},
			"backups_fail: writing to /b is slow; the last backup is 2h30m old"},
		{&api.Backups{Remote: &api.RemoteBackups{Count: 2, Bytes: 30 << 20, LimitBytes: 20 << 20, Thinned: true}},
			"backups_too_large: 2 backups use 30.0 MiB, and the limit is 20.0 MiB"},
		{&api.Backups{Remote: &api.RemoteBackups{Last: time.Now(), Count: 3, Bytes: 18 << 20, LimitBytes: 20 << 20, Thinned: true}},
			"backups_thinned: 3 backups use 18.0 MiB, and the limit is 20.0 MiB"},
	} {
		var l Findings
		CheckBackups(&l, c.status)
		got := ""
		for _, p := range slices.Concat(l.found, l.hints) {
			got += p.Code + ": " + p.Detail
		}
		if got != c.want {
			t.Errorf("%+v: %q, want %q", c.status, got, c.want)
		}
	}
}

func TestClusterWithoutBackupsHasAHint(t *testing.T) {
	none, made := &api.Backups{}, &api.Backups{Remote: &api.RemoteBackups{Host: "host-1"}}
	for name, c := range map[string]struct {
		hosts []*api.Backups
		want  bool
	}{
		"no host has the flag":          {[]*api.Backups{none, nil}, true},
		"one host has it":               {[]*api.Backups{none, made}, false},
		"under serve, or without Redis": {[]*api.Backups{nil}, false},
	} {
		var reports []dispatch.Result[api.NodeReport]
		for i, backups := range c.hosts {
			node := &directory.Node{ID: directory.NodeID(fmt.Sprint("host-", i, "#1")), Role: directory.RoleHost}
			reports = append(reports, dispatch.Result[api.NodeReport]{Node: node, Value: api.NodeReport{Backups: backups}})
		}
		if got := hasCode(Judge(reports, nil).Hints, NoBackups.Code); got != c.want {
			t.Errorf("%s: the hint is shown: %v", name, got)
		}
	}
}
