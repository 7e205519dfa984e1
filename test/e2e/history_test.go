//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

const playersKey = "players-key-players-key-players-key"

// tokenOf returns the token with which a user plays.
func tokenOf(t *testing.T, user string) []byte {
	t.Helper()
	token, err := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{"sub": user, "exp": time.Now().Add(time.Hour).Unix()}).
		SignedString([]byte(playersKey))
	if err != nil {
		t.Fatal(err)
	}
	return []byte(token)
}

// awaitPlayer asks a process for a user until the answer is as wanted.
func awaitPlayer(ctx context.Context, t *testing.T, p *cluster.Process, user, what string, ok func(api.Player) bool) (found api.Player) {
	t.Helper()
	wait.For(t, what, func() error {
		found = api.Player{}
		if err := p.Admin(ctx, "/v1/player?user="+url.QueryEscape(user), nil, &found); err != nil || !ok(found) {
			return fmt.Errorf("got %+v, %v", found, err)
		}
		return nil
	})
	return found
}

// tellsWhatHappened kills, drains and refuses, and finds all of it in the history, and each player's own story.
func tellsWhatHappened(ctx context.Context, t *testing.T, c *cluster.Cluster, logs string) {
	t.Helper()
	const ann, bob = "ann <b>", "bob"
	asked := c.Gateways[0]
	play := func(user, url string) *client.Client {
		cl, err := client.Dial(ctx, client.Config{URLs: []string{url}, Token: tokenOf(t, user)})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { cl.Close() })
		if _, err := cl.Join(ctx, wire.ModeJoinOrCreate, "ledger", "story", nil); err != nil {
			t.Fatal(err)
		}
		return cl
	}
	first := play(ann, c.URLs()[0])
	if _, err := first.Join(ctx, wire.ModeJoin, "ledger", "nowhere", nil); err == nil {
		t.Error("joined a room that is not there")
	}
	play(bob, c.URLs()[1])

	at := func(last string) func(api.Player) bool { // another host, with a connection
		return func(p api.Player) bool {
			return len(p.Places) == 1 && p.Places[0].Connected && p.Places[0].Conn != "" && p.Places[0].Host != last && p.Places[0].Host != ""
		}
	}
	crashed := awaitPlayer(ctx, t, asked, ann, "she plays", at("")).Places[0].Host
	c.Hosts[slices.IndexFunc(c.Hosts, func(h *cluster.Process) bool { return h.Name == crashed })].Signal(syscall.SIGKILL)
	drained := awaitPlayer(ctx, t, asked, ann, "her room has another host", at(crashed)).Places[0].Host
	awaitHistory(ctx, t, asked, "node_lost "+crashed) // its lease may have ended first
	if _, err := cluster.Drain(ctx, asked, drained, nil); err != nil {
		t.Fatal(err)
	}
	awaitPlayer(ctx, t, asked, ann, "her room has moved", at(drained))
	c.Gateways[1].Signal(syscall.SIGKILL)
	awaitPlayer(ctx, t, asked, bob, "he is away", func(p api.Player) bool { return len(p.Places) == 1 && !p.Places[0].Connected })
	if err := c.Gateways[1].Start(); err != nil {
		t.Fatal(err)
	}
	awaitPlayer(ctx, t, asked, bob, "he is back", at(""))

	awaitHistory(ctx, t, asked, "node_lost "+crashed, "order "+drained, "drain "+drained, "node_lost "+c.Gateways[1].Name)
	awaitHistory(ctx, t, asked, "rooms_taken "+drained, "order "+drained)
	for user, want := range map[string][]string{
		ann: {"connected gateway-1", "joined gateway-1", "refused gateway-1", "moved gateway-1", "moved gateway-1"},
		bob: {"connected gateway-2", "resumed gateway-2"}, // the process before has taken along what it knew
	} {
		awaitPlayer(ctx, t, asked, user, strings.Join(want, ", "), func(p api.Player) bool { return inThisOrder(p.Events, want) })
	}

	var rows struct{ Rows [][]string }
	if err := asked.Admin(ctx, "/v1/query", map[string]any{"query": "room where user ~ 'ann*'", "deadline_ms": 5000}, &rows); err != nil ||
		len(rows.Rows) != 1 || rows.Rows[0][0] != "ledger/story" {
		t.Errorf("rooms of ann: %v, %v", rows, err)
	}
	conn := awaitPlayer(ctx, t, asked, ann, "she plays on", at("")).Connections[0].Conn
	for _, node := range []string{asked.Name, drained} {
		text, err := os.ReadFile(filepath.Join(logs, node+".log"))
		if err != nil {
			t.Fatal(err)
		}
		found := false
		for line := range bytes.Lines(text) {
			found = found || bytes.Contains(line, []byte(`"conn":"`+conn+`"`)) && bytes.Contains(line, []byte(`"user":"ann <b>"`))
		}
		if !found {
			t.Errorf("%s has logged nothing of connection %s with its user", node, conn)
		}
	}
}

// awaitHistory asks until the cluster's history has the events in this order.
func awaitHistory(ctx context.Context, t *testing.T, p *cluster.Process, want ...string) {
	t.Helper()
	wait.For(t, fmt.Sprintf("%q in this order", want), func() error {
		var all api.Events
		if err := p.Admin(ctx, "/v1/history", nil, &all); err != nil {
			t.Fatal(err)
		}
		if !inThisOrder(all.Events, want) {
			return fmt.Errorf("got %+v", all)
		}
		return nil
	})
}

// inThisOrder reports whether there are events as wanted, WHAT NODE, with others between them.
func inThisOrder(all []api.Event, want []string) bool {
	for _, e := range all {
		if len(want) > 0 && want[0] == string(e.What)+" "+e.Node {
			want = want[1:]
		}
	}
	return len(want) == 0
}
