package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/base/clientversion"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// verifyCluster checks that the nodes agree again after the last fault: about who is alive, and where each room runs.
func (s *simulation) verifyCluster() {
	var subject, disagreement string
	agree := func() bool {
		if subject, disagreement = s.compareViews(); disagreement == "" {
			subject, disagreement = s.compareRooms(0)
		}
		if disagreement != "" {
			time.Sleep(2 * time.Second)
		}
		return disagreement == ""
	}
	if !eventually(90*time.Second, agree) { // the directory's anti-entropy takes up to a minute
		s.failf(subject, "%s", disagreement)
	}
}

// verifyNoLoss checks that no fault has looked like a loss, for which rooms would wait. None of them loses more than hosts repeat.
func (s *simulation) verifyNoLoss() {
	for _, n := range s.hosts {
		var loss api.Loss
		if err := s.get(n, "/v1/loss", &loss); err == nil && len(loss.Waiting) > 0 {
			s.failf(n.name, "rooms wait for a restore: %q", loss.Waiting)
		}
	}
}

// verifyDirectory checks that the directory follows migrations and unloaded rooms at once, as long as nodes have had no
// fault that could lose their messages.
func (s *simulation) verifyDirectory() {
	if !s.nodeFaults.noneSince(s.history.start) || !s.rollbacks.noneSince(s.history.start) || !s.delayFaults.noneSince(time.Now()) {
		return
	}
	if subject, disagreement := s.compareRooms(2 * time.Second); disagreement != "" {
		s.failf(subject, "without a fault, %s", disagreement)
	}
}

// watchView checks that a process never takes a node back into its view that it knows to be gone.
func (s *simulation) watchView(p *process) {
	for members := p.daemon.Members(); ; {
		changed := members.Changed()
		for _, n := range members.View().Nodes {
			if members.Removed(n.ID) && members.View().Node(n.ID) != nil {
				s.failf(p.node.name, "sees %s, which it has removed", n.ID)
			}
		}
		select {
		case <-changed:
		case <-p.ended:
			return
		}
	}
}

// verifyCreateRace has two players create each of some rooms at the same moment. Exactly one may succeed.
func (s *simulation) verifyCreateRace() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	var created [3]atomic.Int32
	var wg sync.WaitGroup
	start := time.Now().Add(5 * time.Second)
	for i := range 2 {
		p := s.newPlayer(fmt.Sprint("founder-", i))
		wg.Go(func() {
			c, err := client.Dial(ctx, client.Config{URLs: s.gatewayURLs(), Token: playerToken(p.name), NetDial: p.dial, Version: clientversion.Tool})
			if err != nil {
				s.failf(p.name, "connect: %v", err)
				return
			}
			defer c.Close()
			for n := range created {
				time.Sleep(time.Until(start.Add(time.Duration(n) * time.Second)))
				_, err := c.Join(ctx, wire.ModeCreate, racedKind.Name, fmt.Sprint(n), nil)
				if s.notef("%s creates %s/%d: %v", p.name, racedKind.Name, n, err); err == nil {
					created[n].Add(1)
				}
			}
		})
	}
	wg.Wait()
	for n := range created {
		got := created[n].Load()
		mayBothFail := s.realTime // by timing out
		if got > 1 || (got == 0 && !mayBothFail) {
			s.failf(fmt.Sprint(racedKind.Name, "/", n), "%d players have created it", got)
		}
	}
}

// racedKind is the kind of the rooms that verifyCreateRace creates.
var racedKind = rooms.Kind{Name: "raced", New: func() rooms.Handler { return &register{} }, Routes: registerRoutes}

// get decodes what a node's admin API answers.
func (s *simulation) get(n *node, path string, v any) error {
	res := s.callNode(n, http.MethodGet, path, "", "")
	if !res.ok() {
		return fmt.Errorf("GET %s was answered %s", path, res)
	}
	return json.Unmarshal([]byte(res.body), v)
}

// compareViews checks that every node sees the running processes, and no others.
func (s *simulation) compareViews() (subject, disagreement string) {
	var running []string
	views := map[string][]string{}
	for _, n := range s.nodes {
		var status struct {
			Self  struct{ Node string }
			Nodes []struct{ Node string }
		}
		if err := s.get(n, "/v1/status", &status); err != nil {
			return n.name, err.Error()
		}
		running = append(running, status.Self.Node)
		for _, seen := range status.Nodes {
			views[n.name] = append(views[n.name], seen.Node)
		}
	}
	slices.Sort(running)
	for _, n := range s.nodes {
		if slices.Sort(views[n.name]); !slices.Equal(views[n.name], running) {
			return n.name, fmt.Sprintf("sees %v, but %v are running", views[n.name], running)
		}
	}
	return "", ""
}

// liveRooms lists the rooms that a host has in memory.
func (s *simulation) liveRooms(n *node) ([]liveRoom, error) {
	var live struct{ Rooms []liveRoom }
	err := s.get(n, "/v1/rooms", &live)
	return live.Rooms, err
}

type liveRoom struct {
	Room    string
	Labels  map[string]string
	Members int
}

// compareRooms checks that hosts, directory and store agree on each live room. The nodes answer at different moments,
// so a room that unloads or moves just then looks like a disagreement. Each room therefore gets its own patience: with many busy
// rooms, one of them would be changing in every pass.
func (s *simulation) compareRooms(patience time.Duration) (subject, disagreement string) {
	if s.realTime { // a slow machine may never get through all rooms without a timeout
		patience = retryFor
	}
	for _, n := range s.hosts {
		live, err := s.liveRooms(n)
		if err != nil {
			return n.name, err.Error()
		}
		for _, r := range live {
			disagreement := s.compareRoom(r.Room)
			if disagreement != "" && patience > 0 {
				eventually(patience, func() bool {
					disagreement = s.compareRoom(r.Room)
					return disagreement == ""
				})
			}
			if disagreement != "" {
				return r.Room, disagreement
			}
		}
	}
	return "", ""
}
