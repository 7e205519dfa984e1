//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/harness/load"
	"github.com/limpet-games/limpet/test/harness/stall"
	"github.com/limpet-games/limpet/test/kinds/ledger"
	"github.com/limpet-games/limpet/test/support/wait"
)

// record describes a room, by its host's own list and by its own book.
type record struct {
	room, host string
	members    int
	applied    float64
}

// records returns all rooms' records. Where they live is told by each host itself.
func records(ctx context.Context, t *testing.T, c *cluster.Cluster, books map[string]ledger.Book) (all []record) {
	t.Helper()
	for _, h := range c.Hosts {
		var list struct {
			Rooms []struct {
				Room    string
				Members int
			}
		}
		if err := h.Admin(ctx, "/v1/rooms", nil, &list); err != nil {
			t.Fatal(err)
		}
		for _, r := range list.Rooms {
			name := strings.TrimPrefix(r.Room, "ledger/")
			all = append(all, record{r.Room, h.Name, r.Members, float64(books[name].Total)})
		}
	}
	return all
}

func askAll(ctx context.Context, t *testing.T, by *cluster.Process, text string, within time.Duration) (a api.QueryAnswer, took time.Duration) {
	t.Helper()
	begun := time.Now()
	if err := by.Admin(ctx, "/v1/query", api.QueryRequest{Query: text, Deadline: float64(within.Milliseconds())}, &a); err != nil {
		t.Fatal(err)
	}
	return a, stall.Since(begun)
}

// judge holds an answer for each host against the model.
func judge(a api.QueryAnswer, model []record) error {
	by := map[string][]record{}
	for _, r := range model {
		by[r.host] = append(by[r.host], r)
	}
	if len(a.Rows) != len(by) || a.Rooms != uint64(len(model)) {
		return fmt.Errorf("%d hosts with %d rooms, want %d with %d", len(a.Rows), a.Rooms, len(by), len(model))
	}
	for _, row := range a.Rows {
		rooms := by[row[0].Text]
		slices.SortFunc(rooms, func(x, y record) int { return int(x.applied - y.applied) })
		var members, applied float64
		for _, r := range rooms {
			members += float64(r.members)
			applied += r.applied
		}
		if len(rooms) == 0 {
			return fmt.Errorf("%v: no such host with rooms", row)
		}
		rank := func(q float64) float64 { return rooms[int(math.Ceil(q*float64(len(rooms))))-1].applied }
		want := []float64{float64(len(rooms)), members, applied, rooms[0].applied, rank(1), applied / float64(len(rooms)), rank(.5), rank(.9)}
		for i, w := range want {
			if got := row[i+1].Number; math.Abs(got-w) > 1e-9*math.Abs(w) {
				return fmt.Errorf("%v: %s is %v, want %v", row, a.Columns[i+1], got, w)
			}
		}
	}
	return nil
}

// TestQueriesAgreeWithTheRoomsOwnRecords asks through a gateway and through a
// host, with all hosts there and with one paused: the answers are those of a
// model of all rooms that the answer says it covers, and come by the deadline.
func TestQueriesAgreeWithTheRoomsOwnRecords(t *testing.T) {
	c := startCluster(t, 3, 1)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	fleet, err := load.Join(ctx, load.Config{URLs: c.URLs(), Kind: "ledger", Rooms: 60, PerRoom: 2})
	if err != nil {
		t.Fatal(err)
	}
	defer fleet.Close()
	for i, p := range fleet.Players {
		for range i % 17 {
			if _, err := p.Send(); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := fleet.Settle(ctx); err != nil {
		t.Fatal(err)
	}
	books, err := fleet.Books(ctx)
	if err != nil {
		t.Fatal(err)
	}
	var model []record
	wait.Until(t, "hosts no longer count the member who asked for the books", func() bool {
		model = records(ctx, t, c, books)
		return !slices.ContainsFunc(model, func(r record) bool { return r.members != 2 })
	})
	const text = "count, sum(members), sum(num.applied), min(num.applied), max(num.applied), mean(num.applied), " +
		"p50(num.applied), p90(num.applied) where kind = ledger by host"
	for _, by := range []*cluster.Process{c.Gateways[0], c.Hosts[1]} {
		var last error
		for { // rooms measure themselves once a second
			a, _ := askAll(ctx, t, by, text, 5*time.Second)
			if a.Hosts.Answered == 3 {
				if last = judge(a, model); last == nil {
					break
				}
			}
			if cluster.Sleep(ctx, 50*time.Millisecond) != nil {
				t.Fatalf("%s: %v", by.Name, last)
			}
		}
	}
	top, _ := askAll(ctx, t, c.Gateways[0], "room, host, num.applied order by num.applied desc limit 7", 5*time.Second)
	slices.SortFunc(model, func(x, y record) int {
		if x.applied != y.applied {
			return int(y.applied - x.applied)
		}
		return strings.Compare(x.room, y.room)
	})
	for i, row := range top.Rows {
		if m := model[i]; row[0].Text != m.room || row[1].Text != m.host || row[2].Number != m.applied {
			t.Errorf("row %d is %v, want %+v", i, row, m)
		}
	}

	awaitLoad(ctx, t, c.Gateways[0], model)
	paused := c.Hosts[2]
	if err := paused.Pause(ctx); err != nil {
		t.Fatal(err)
	}
	const within = 400 * time.Millisecond
	a, took := askAll(ctx, t, c.Gateways[0], text, within)
	paused.Signal(syscall.SIGCONT)
	left := slices.DeleteFunc(slices.Clone(model), func(r record) bool { return r.host == paused.Name })
	if err := judge(a, left); err != nil {
		t.Errorf("with %s paused: %v", paused.Name, err)
	}
	if took > within+300*time.Millisecond { // the machine may be busy; go run ./bench queries measures
		t.Errorf("answered after %s, the deadline was %s", took, within)
	}
	h := a.Hosts
	if h.Asked != 3 || h.Answered != 2 || h.Rooms != uint64(len(left)) || h.Expected != uint64(len(model)) ||
		math.Abs(h.Share-float64(len(left))/float64(len(model))) > 1e-9 || len(h.Missing) != 1 ||
		!strings.HasPrefix(h.Missing[0].Host, paused.Name+"#") || h.Missing[0].Why != "no response by the deadline" {
		t.Errorf("completeness %+v with %d of %d rooms elsewhere", h, len(left), len(model))
	}
}

// awaitLoad waits until the gateway has heard from gossip how many rooms each
// host has.
func awaitLoad(ctx context.Context, t *testing.T, by *cluster.Process, model []record) {
	t.Helper()
	want := map[string]int{}
	for _, r := range model {
		want[r.host]++
	}
	for {
		var s struct {
			Nodes []struct {
				Node, Role string
				Rooms      int
			}
		}
		if err := by.Admin(ctx, "/v1/status", nil, &s); err != nil {
			t.Fatal(err)
		}
		same := true
		for _, n := range s.Nodes {
			name, _, _ := strings.Cut(n.Node, "#")
			same = same && (n.Role != "host" || n.Rooms == want[name])
		}
		if same {
			return
		}
		if cluster.Sleep(ctx, 50*time.Millisecond) != nil {
			t.Fatalf("nodes %+v, want %v", s.Nodes, want)
		}
	}
}
