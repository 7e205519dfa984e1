//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/harness/load"
	"github.com/limpet-games/limpet/test/kinds/ledger"
)

// TestJournaledRoomsNeverGoBack kills hosts under journaled rooms, and Redis:
// no member is rewound or misses anything, each hears every input of its room
// exactly once and in one order, and every input is applied exactly once.
func TestJournaledRoomsNeverGoBack(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, 2)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	rec := newRecorder()
	notes := &noteBook{last: map[*load.Player]uint64{}}
	fleet, err := load.Join(ctx, load.Config{URLs: c.URLs(), Kind: "ledger-journal", Rooms: 60, PerRoom: 4, Record: true,
		OnEvent: func(p *load.Player, e client.Event) { rec.event(p, e); notes.event(p, e) }})
	if err != nil {
		t.Fatal(err)
	}
	defer fleet.Close()
	playing, stop := context.WithCancel(ctx)
	played := make(chan error, 1)
	go func() { played <- fleet.Play(playing, 5) }()
	for _, victim := range []*cluster.Process{c.Hosts[0], c.Hosts[1], c.Redis, c.Hosts[2]} {
		cluster.Sleep(ctx, 3*time.Second)
		victim.Signal(syscall.SIGKILL)
		cluster.Sleep(ctx, time.Second)
		if err := victim.Start(); err != nil {
			t.Fatal(err)
		}
	}
	cluster.Sleep(ctx, 3*time.Second)
	stop()
	if err := <-played; err != nil {
		t.Fatal(err)
	}
	sent := verify(ctx, t, fleet)
	t.Logf("%d inputs sent; %s; %d notes", sent, rec.summary(), notes.heard)
	for _, w := range notes.wrong {
		t.Error(w)
	}
	if rec.rewinds > 0 || rec.gaps > 0 {
		t.Errorf("%d rewinds and %d gaps in journaled rooms", rec.rewinds, rec.gaps)
	}
}

// noteBook checks that each player hears its room's inputs one by one.
type noteBook struct {
	mu    sync.Mutex
	last  map[*load.Player]uint64
	heard int
	wrong []string
}

func (n *noteBook) event(p *load.Player, e client.Event) {
	m, ok := e.(*client.Message)
	var note ledger.Note
	if !ok || json.Unmarshal(m.Payload, &note) != nil || note.Total == 0 {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.heard++
	if last := n.last[p]; last > 0 && note.Total != last+1 && len(n.wrong) < 10 {
		n.wrong = append(n.wrong, fmt.Sprintf("%s heard of input %d after %d", p.Name, note.Total, last))
	}
	n.last[p] = note.Total
}
