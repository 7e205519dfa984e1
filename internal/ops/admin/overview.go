package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/dispatch"
)

// callReport is the link call that returns a node's api.NodeReport. Its body is the maximum number of rooms to list,
// withoutRooms for none, or empty for all.
const (
	callReport   = 0x3f
	withoutRooms = "brief"
)

const reportTimeout = 2 * time.Second // nodes that respond later are listed as missing

// GetCluster collects the reports of all nodes.
var GetCluster = route(opshttp.RoleRead, "GET /v1/cluster",
	func(s *server, ctx context.Context, q api.ClusterRequest) (api.Overview, error) {
		return s.overview(ctx, q.Rooms), nil
	})

// GetStatus returns one node's report and its view of the cluster.
var GetStatus = route(opshttp.RoleRead, "GET /v1/status",
	func(s *server, _ context.Context, _ Nothing) (api.Status, error) {
		a := api.Status{Nodes: []api.NodeSeen{}, Self: s.report(0)}
		for _, n := range s.nodes() {
			a.Nodes = append(a.Nodes, seenAs(n))
		}
		return a, nil
	})

func seenAs(n *directory.Node) api.NodeSeen {
	return api.NodeSeen{
		Node: string(n.ID), Role: n.Role.String(), Build: n.Build,
		Gossip: n.Gossip, Link: n.Link, Ops: n.Ops, Kinds: n.Kinds, Draining: n.Draining,
		Rooms: n.Load.Rooms, Members: n.Load.Members, CPU: n.Load.CPU,
		Memory: n.Load.Memory, Full: n.Load.Full, Labels: n.Labels,
	}
}

// report describes this node, and lists at most the given number of rooms.
func (s *server) report(rooms int) api.NodeReport {
	c := s.Cluster
	view := c.Members.View()
	r := api.NodeReport{
		Node: string(c.ID), Name: c.ID.Name(), Build: c.Version(), Link: c.Addr,
		UpMS: time.Since(c.Began).Milliseconds(), Sees: len(view.Nodes),
		Secrets: c.Keys.IDs(), Warnings: s.Ops.Warnings(), Commit: version.Commit(),
		Contents: version.OwnContents(), Rollout: s.rollout.Claim(),
	}
	if n := view.Node(c.ID); n != nil {
		r.Role, r.Ops, r.Kinds, r.Draining = n.Role.String(), n.Ops, n.Kinds, n.Draining
		r.StoreID = n.Load.Store.Mark
	}
	s.reportUsage(&r)
	latest := s.watcher.Latest()
	r.Health = &latest
	if s.Report != nil {
		s.Report(&r)
	}
	if rooms > 0 && s.ReportRooms != nil {
		r.Rooms, r.RoomsLeftOff = s.ReportRooms(min(rooms, api.MaxReportedRooms))
	}
	return r
}

// cutRooms keeps the first most rooms, and adds the number of the others to leftOff.
func cutRooms(all []api.RoomReport, leftOff, most int) ([]api.RoomReport, int) {
	keep := min(most, len(all))
	return all[:keep], leftOff + len(all) - keep
}

// handleReports registers the handler for callReport.
func (s *server) handleReports() {
	s.Cluster.Mesh.OnCall(callReport, func(_ context.Context, _ *link.Link, body []byte) ([]byte, error) {
		rooms, err := strconv.Atoi(string(body))
		switch {
		case string(body) == withoutRooms:
			rooms = 0
		case err != nil || rooms <= 0:
			rooms = api.MaxReportedRooms
		}
		return encodeReport(s.report(rooms))
	})
}

// encodeReport encodes a report, dropping rooms until it fits in a link frame.
func encodeReport(r api.NodeReport) ([]byte, error) {
	for {
		raw, err := json.Marshal(r)
		if err != nil {
			return nil, fmt.Errorf("encode report: %w", err)
		}
		if len(raw) < link.MaxFrame/2 || len(r.Rooms) == 0 {
			return raw, nil
		}
		keep := len(r.Rooms) / 2
		r.RoomsLeftOff += len(r.Rooms) - keep
		r.Rooms = r.Rooms[:keep]
	}
}

// overview collects the report of every node in the view. It lists at most the given number of rooms; 0 means all.
func (s *server) overview(ctx context.Context, rooms int) api.Overview {
	if rooms <= 0 {
		rooms = math.MaxInt
	}
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	o := compose(dispatch.All(ctx, s.nodes(), func(n *directory.Node) (api.NodeReport, error) {
		return s.reportOf(ctx, n, rooms)
	}))
	o.Rooms, o.RoomsLeftOff = cutRooms(o.Rooms, o.RoomsLeftOff, rooms)
	for _, l := range s.Cluster.Members.Lost() {
		o.Lost = append(o.Lost, api.LostNode{Node: string(l.ID), Role: l.Role.String(),
			SilentMS: time.Since(l.Since).Milliseconds()})
	}
	return o
}

// reportOf returns the report of n, which may be this node, with at most the given number of rooms.
func (s *server) reportOf(ctx context.Context, n *directory.Node, rooms int) (r api.NodeReport, err error) {
	if n.ID == s.Cluster.ID {
		return s.report(rooms), nil
	}
	if n.Link == "" {
		return r, errors.New("node has no link address")
	}
	var body []byte
	switch {
	case rooms == 0:
		body = []byte(withoutRooms)
	case rooms < api.MaxReportedRooms:
		body = strconv.AppendInt(nil, int64(rooms), 10)
	}
	raw, err := s.Cluster.Mesh.Call(ctx, string(n.ID), n.Link, callReport, body)
	if err != nil {
		return r, err
	}
	if err := json.Unmarshal(raw, &r); err != nil {
		return r, fmt.Errorf("decode report: %w", err)
	}
	return r, nil
}

func compose(all []dispatch.Result[api.NodeReport]) api.Overview {
	o := api.Overview{
		Gateways: []api.NodeReport{}, Hosts: []api.NodeReport{}, Rooms: []api.RoomReport{}, Missing: []api.Missing{},
		Lost:  []api.LostNode{},
		Asked: len(all),
	}
	for _, a := range all {
		n, r := a.Node, a.Value
		if a.Err != nil {
			o.Missing = append(o.Missing, api.Missing{Node: string(n.ID), Role: n.Role.String(), Error: a.Err.Error()})
			continue
		}
		o.Answered++
		o.Rooms = append(o.Rooms, r.Rooms...)
		o.RoomsLeftOff += r.RoomsLeftOff
		r.Rooms, r.RoomsLeftOff = nil, 0
		if n.Role == directory.RoleGateway {
			o.Gateways = append(o.Gateways, r)
		} else {
			o.Hosts = append(o.Hosts, r)
		}
	}
	slices.SortFunc(o.Rooms, func(a, b api.RoomReport) int {
		return cmp.Or(cmp.Compare(a.Room, b.Room), cmp.Compare(a.Epoch, b.Epoch))
	})
	return o
}
