package admin

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/dispatch"
	"github.com/limpet-games/limpet/internal/ops/query"
	"github.com/limpet-games/limpet/wire"
)

// findTimeout limits a lookup of one room on all hosts.
const findTimeout = 2 * time.Second

// named finds the host of a request that has no other arguments.
func (s *server) named(_ context.Context, q api.HostName) (*directory.Node, none, error) {
	n, err := s.host(q.Host)
	return n, nil, err
}

// host finds a room host by its name, or by NAME#BOOT.
func (s *server) host(name string) (*directory.Node, error) { return find(s.hosts(), "host", name) }

// find finds a node by its name or ID. what is the noun for the error text.
func find(all []*directory.Node, what, name string) (*directory.Node, error) {
	var found *directory.Node
	var names []string
	for _, n := range all {
		names = append(names, n.ID.Name())
		if string(n.ID) == name || n.ID.Name() == name {
			found = n
		}
	}
	if found == nil {
		slices.Sort(names)
		return nil, wire.Refuse(wire.CodeBadRequest, fmt.Sprintf("no %s %q; there are: %s", what, name,
			strings.Join(names, ", ")))
	}
	return found, nil
}

// hostOf finds the host of a live room by querying all hosts. The Completeness reports how many responded.
func (s *server) hostOf(ctx context.Context, room string) (*directory.Node, api.Completeness, error) {
	q, err := query.Parse(fmt.Sprintf("host, epoch where room = '%s' order by epoch desc", room))
	if err != nil {
		return nil, api.Completeness{}, wire.Refuse(wire.CodeBadRequest, err.Error())
	}
	ctx, cancel := context.WithTimeout(ctx, findTimeout)
	defer cancel()
	found := s.query(ctx, q, nil)
	if len(found.Rows) == 0 {
		return nil, found.Hosts, wire.Refuse(wire.CodeNoRoom,
			fmt.Sprintf("room %s is not running (%d of %d hosts responded)", room, found.Hosts.Answered,
				found.Hosts.Asked))
	}
	n, err := s.host(found.Rows[0][0].Text)
	if err != nil { // the host has left the view since it responded
		err = &wire.Error{Code: wire.CodeUnavailable, RetryMS: 500, Text: errGone.Error()}
	}
	return n, found.Hosts, err
}

// startPatience is how long startedHost keeps asking for a room that the directory has located, and that no host runs.
const startPatience = 2 * time.Second

// startedHost finds the host of a room, and starts the room if it is only stored.
func (s *server) startedHost(ctx context.Context, room string) (*directory.Node, error) {
	n, _, err := s.hostOf(ctx, room)
	if !dispatch.IsNoRoom(err) || s.Rooms == nil {
		return n, err
	}
	find := directory.Request{Room: wire.RoomID(room), Mode: wire.ModeJoin}
	// A location may be that of an instance that has unloaded, or that is unloading right now.
	patience, cancel := context.WithTimeout(ctx, startPatience)
	defer cancel()
	for range (retry.Backoff{Initial: time.Millisecond, Max: 100 * time.Millisecond}).Attempts(patience) {
		at, failed := s.Rooms.Resolve(ctx, find)
		if failed != nil {
			return nil, failed
		}
		if n, _, err = s.hostOf(ctx, room); !dispatch.IsNoRoom(err) {
			break
		}
		s.Rooms.Forget(at.Room, at.Epoch)
		find.After = at.Epoch
	}
	return n, err
}

// checkRoom validates a room name.
func checkRoom(room string) error {
	if _, err := wire.ParseRoom(room); err != nil {
		return wire.Refuse(wire.CodeBadRequest, err.Error())
	}
	return nil
}
