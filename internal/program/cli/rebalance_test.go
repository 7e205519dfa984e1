package cli

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/rollout"
)

func TestOnlyRunningHostsHaveRoomsLeftToMigrate(t *testing.T) {
	var a api.BalanceAnswer
	if err := json.Unmarshal(fmt.Appendf(nil, `{"hosts": [{"state": %q, "moved": 2}, {"moved": 3}]}`, api.BalanceRunning), &a); err != nil {
		t.Fatal(err)
	}
	a.Hosts[0].V.MovesAll, a.Hosts[1].V.MovesAll = 4, 7
	if got, want := rollout.BalanceProgress(a), "5 rooms migrated, about 4 remaining"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
