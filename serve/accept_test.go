//go:build integration && e2e && linux

package serve

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

func TestRetiringAKind(t *testing.T) {
	t.Parallel()
	m := newMachine(t, variant{Version: "v1"})
	server := m.serve("--hosts", "1")
	m.upload("next", variant{Version: "v2", Kind: "other"})
	const advice = "rollout --watch-for 1ms next --accept retired:count\n"
	m.run(1, advice, "rollout", "--watch-for", "1ms", "next") // by the plan
	ann := m.join(client.NewGuest, 0)
	ann.play("v1", "")
	ann.save()
	m.run(1, advice, "rollout", "--watch-for", "1ms", "next") // by the rehearsal
	m.run(0, "build v2 is running", strings.Fields(advice)...)
	server.stop()

	// As after a restore on a new machine, there are rooms but no build.
	must(t, os.Remove(m.data.Path(currentLink)))
	m.upload("mygame", variant{Version: "v2", Kind: "other"})
	install := []string{"install", "--dry-run", "--data", string(m.data)}
	m.run(0, "install --dry-run --data '"+string(m.data)+"' --accept retired:count\n", install...)
	out := m.run(0, "accepted: build v2 does not serve kind count", append(install, "--accept", "retired:count")...)
	if strings.Contains(out, "ACCEPT") || strings.Contains(out, "intended") {
		t.Errorf("install halts, or the service's reloads would accept the finding too:\n%s", out)
	}
}

func TestShorterRetentionHaltsAReload(t *testing.T) {
	t.Parallel()
	m := newMachine(t, variant{Version: "v1"})
	m.serve("--hosts", "1")
	ann := m.join(client.NewGuest, 0)
	ann.play("v1", "")
	ann.save()
	m.upload("next", variant{Version: "v2", KeepFor: time.Hour})
	m.run(1, "KeepFor is only 1h0m0s: 0 that are idle for that long already, and 1 more", "rollout", "--watch-for", "1ms", "next")
	m.run(0, "build v2 is running", "rollout", "--watch-for", "1ms", "next", "--accept", "expired:count")
	m.run(0, "deploy v2, after v1", "data", "changes")
}

func TestRenamedFieldIsNotReadAsZero(t *testing.T) {
	t.Parallel()
	m := newMachine(t, variant{Version: "v1"})
	server := m.serve("--hosts", "1")
	ctx, old := wait.Context(t), []byte(`{"type":"Sell","Price":40}`)
	ann := m.join(client.NewGuest, 0)
	room, err := ann.Join(ctx, wire.ModeJoinOrCreate, "shop", "one", old)
	must(t, err)
	check := func(next, sales string) {
		t.Helper()
		_, err := room.Send(old)
		must(t, err)
		_, asked := room.Request(ctx, old)
		_, joined := ann.Join(ctx, wire.ModeJoinOrCreate, "shop", "two", old)
		if text := fmt.Sprint(asked, joined); strings.Count(text, "Sell.Price belongs to another version") != 2 {
			t.Errorf("the old client's request and join get: %s", text)
		}
		if got, err := room.Request(ctx, []byte(next)); string(got) != sales {
			t.Errorf("the sales are %s, %v; want %s", got, err, sales)
		}
	}
	m.upload("mygame", variant{Version: "v2", Renames: true})
	m.run(1, `"join.Price"}, // in kind shop`, "rollout", "--watch-for", "1ms")
	m.run(0, "request Sell.Price is removed; old clients send it instead of Ask", "rollout", "--watch-for", "1ms", "--accept", "undecodable:shop")
	check(`{"type":"Sell","Ask":7}`, "[40,7]")
	server.stop()
	m.serve("--hosts", "1")
	check(`{"type":"Sell","Ask":8}`, "[40,7,8]")
}
