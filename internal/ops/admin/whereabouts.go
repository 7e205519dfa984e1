package admin

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/wire"
)

// claimTimeout limits a host's lookup in the store, so that it can still report that the store is slow.
const claimTimeout = time.Second

var _ = route(opshttp.RoleRead, "GET /v1/room/here", (*server).whereabouts)

var nodeWhereabouts = readCall("whereabouts", (*server).whereabouts)

// whereabouts returns what this node knows of where a room is.
func (s *server) whereabouts(ctx context.Context, q api.RoomName) (w api.Whereabouts, err error) {
	if err := checkRoom(q.Room); err != nil {
		return w, err
	}
	ctx, cancel := context.WithTimeout(ctx, claimTimeout)
	defer cancel()
	room := wire.RoomID(q.Room)
	if s.Locate != nil {
		w = s.Locate(ctx, room)
	}
	for o := range s.Cluster.Members.View().Ring.Owners(directory.PartitionOf(room)) {
		w.Owners = append(w.Owners, o.ID)
	}
	return w, nil
}

// why says in a sentence why a room is where it is. It asks the room's host, or else any that has just responded.
func (s *server) why(ctx context.Context, q api.RoomName, at *directory.Node, a *api.RoomAnswer) string {
	if a.Broken != nil {
		return fmt.Sprintf("It belongs to %s, which cannot run it.", a.Broken.Host)
	}
	hosts := []*directory.Node{at}
	if at == nil {
		hosts = slices.DeleteFunc(slices.Clone(s.hosts()), func(n *directory.Node) bool {
			return slices.ContainsFunc(a.Hosts.Missing, func(m api.NoAnswer) bool { return m.Host == string(n.ID) })
		})
	}
	ctx, cancel := context.WithTimeout(ctx, 2*claimTimeout)
	defer cancel()
	known := api.Whereabouts{StoreError: "no host has looked it up"}
	for _, n := range hosts {
		if w, err := nodeWhereabouts.at(ctx, s, n, q); err == nil {
			known = w.V
			break
		}
	}
	if at == nil {
		return whyNotLive(known)
	}
	return whyLive(at.ID.Name(), known, a.Activations)
}

// whyNotLive says what the store has of a room that no responding host runs.
func whyNotLive(w api.Whereabouts) string {
	switch c := w.Claim; {
	case w.StoreError != "":
		return "Whether it is stored is unknown: " + w.StoreError + "."
	case c == nil:
		return "The store has no such room."
	case c.Closed:
		return "It was closed."
	case c.Node == "":
		return "It was saved and unloaded, and the next request starts it."
	case c.LeaseAlive:
		return fmt.Sprintf("It belongs to %s, which is starting it or does not respond; no other host may start it until that one's lease ends.", c.Node.Name())
	default:
		return fmt.Sprintf("It was last on %s, which has stopped or lost its lease; the next request starts it from the store.", c.Node.Name())
	}
}

// endings complete "because HOST ...", by the reason for which an instance has ended.
var endings = map[string]string{
	"idle":      "had unloaded it",
	"shutdown":  "had shut down",
	"restart":   "had restarted",
	"failed":    "had ended it after a failure of its code",
	"fenced":    "had lost its claim",
	"reclaimed": "had lost its claim",
	"moved":     "had handed it over",
}

// whyLive says how a room has come to its host. The activations are the newest first.
func whyLive(host string, w api.Whereabouts, activations []api.Activation) string {
	how := "It runs on " + host
	if len(activations) > 0 {
		var previous api.Activation
		if len(activations) > 1 {
			previous = activations[1]
		}
		switch current := activations[0]; {
		case current.How == "created":
			how = "It was created on " + host
		case current.How == "reclaimed":
			how = fmt.Sprintf("It has stayed on %s, which has claimed it again because the store had lost its claim", host)
		case current.How == "moved":
			how = fmt.Sprintf("It was moved to %s by a drain, a rebalancing or an operator", host)
		case endings[previous.Why] != "":
			how = fmt.Sprintf("It was loaded on %s, because %s %s", host, previous.Host, endings[previous.Why])
		default:
			how = fmt.Sprintf("It was loaded on %s, and its previous host has crashed, restarted or forgotten it", host)
		}
	}
	if w.Instance != nil && w.Instance.Unleased {
		return how + "; that host has no lease, so the room is paused or not saved."
	}
	return how + "."
}
