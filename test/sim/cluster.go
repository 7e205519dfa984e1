package sim

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"
)

// verifyCluster checks that the nodes agree again after the last fault: about who is alive, and where each room runs.
func (s *simulation) verifyCluster() {
	var subject, disagreement string
	agree := func() bool {
		if subject, disagreement = s.compareViews(); disagreement == "" {
			subject, disagreement = s.compareRooms()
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

// compareRooms checks that hosts, directory and store agree on each live room.
func (s *simulation) compareRooms() (subject, disagreement string) {
	for _, n := range s.hosts {
		var live struct{ Rooms []struct{ Room string } }
		if err := s.get(n, "/v1/rooms", &live); err != nil {
			return n.name, err.Error()
		}
		for _, r := range live.Rooms {
			var explanation struct{ Disagreements []struct{ What string } }
			if err := s.get(n, "/v1/explain?room="+r.Room, &explanation); err != nil {
				return r.Room, err.Error()
			}
			for _, d := range explanation.Disagreements {
				if !strings.Contains(d.What, " remembers ") { // a cache is corrected only when it is used
					return r.Room, "nodes disagree: " + d.What
				}
			}
		}
	}
	return "", ""
}
