package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/access"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/dispatch"
	"github.com/limpet-games/limpet/wire"
)

// KickPlayer removes a user from all rooms, and closes their connections.
var KickPlayer = route(opshttp.RoleDestroy, "POST /v1/player/kick", (*server).kickPlayer)

// nodeExpel delivers new access rules to a node, or removes a user from it, or both.
var nodeExpel = nodeCall("expel", (*server).expelHere)

// expelTimeout limits the removal of a user, which waits for the store.
const expelTimeout = 10 * time.Second

// reached counts the nodes that responded, and calls add with each response.
func reached[T any](all []dispatch.Result[T], add func(*T)) api.Reached {
	r := api.Reached{Asked: len(all), Missing: []api.Unreached{}}
	for i := range all {
		if a := &all[i]; a.Err != nil {
			r.Missing = append(r.Missing, a.Missing())
		} else {
			r.Answered++
			add(&a.Value)
		}
	}
	return r
}

// expelCommand names a user to remove, and the reason. User is empty if only the rules have changed.
type expelCommand struct {
	User  string         `json:"user,omitempty"`
	Why   *wire.Error    `json:"why,omitempty"` // with a code that closes connections
	Rules *access.Update `json:"rules,omitempty"`
}

func (s *server) kickPlayer(ctx context.Context, o api.PlayerOrder) (a api.Expelled, err error) {
	switch {
	case o.User == "":
		return a, wire.Refuse(wire.CodeBadRequest, "no user: anonymous players have no name; kick them by room and member")
	case len(o.User) > wire.MaxUserLen || len(o.Reason) > wire.MaxReasonLen:
		return a, wire.Refuse(wire.CodeBadRequest, fmt.Sprintf("want a user of at most %d bytes, and a reason of at most %d",
			wire.MaxUserLen, wire.MaxReasonLen))
	}
	return s.expelEverywhere(ctx, expelCommand{User: o.User, Why: wire.Refuse(wire.CloseExpelled, o.Reason)}), nil
}

// expelEverywhere sends the command to all nodes. It repeats it once if a room was migrating.
func (s *server) expelEverywhere(ctx context.Context, o expelCommand) (a api.Expelled) {
	ctx, cancel := context.WithTimeout(ctx, expelTimeout)
	defer cancel()
	a.Rooms = []string{}
	for range 2 {
		all := atAll(ctx, s, nodeExpel, s.nodes(), o)
		a.Reached = reached(all, func(one *api.Relayed[api.Expelled]) {
			a.Rooms = append(a.Rooms, one.V.Rooms...)
			a.Connections += one.V.Connections
		})
		if !slices.ContainsFunc(all, func(one dispatch.Result[api.Relayed[api.Expelled]]) bool {
			return one.Err != nil && (dispatch.IsNoRoom(one.Err) || wire.CodeOf(one.Err).Code == wire.CodeBusy)
		}) {
			break
		}
	}
	slices.Sort(a.Rooms)
	a.Rooms = slices.Compact(a.Rooms)
	return a
}

func (s *server) expelHere(ctx context.Context, o expelCommand) (a api.Expelled, err error) {
	whom := map[string]*wire.Error{}
	if o.Rules != nil && s.Access != nil {
		whom = refusals(s.Access.Apply(ctx, *o.Rules), s.Access.Now())
	}
	if o.User != "" && o.Why != nil {
		whom[o.User] = o.Why
	}
	return s.expel(ctx, whom)
}

func refusals(bans []access.Ban, now time.Time) map[string]*wire.Error {
	whom := map[string]*wire.Error{}
	for _, b := range bans {
		whom[b.User] = b.Refusal(wire.CloseBanned, now)
	}
	return whom
}

// expel removes users from this node, and sends each the reason.
func (s *server) expel(ctx context.Context, whom map[string]*wire.Error) (a api.Expelled, err error) {
	a.Rooms = []string{}
	if len(whom) == 0 {
		return a, nil
	}
	if s.Gateway != nil {
		a.Connections = s.Gateway.DisconnectUsers(whom)
	}
	if s.Host != nil {
		reasons := map[string]string{}
		for user, why := range whom {
			reasons[user] = why.Text
		}
		from, failed := s.Host.Expel(ctx, reasons)
		for _, room := range from {
			a.Rooms = append(a.Rooms, string(room))
		}
		err = failed
	}
	return a, err
}

// expelFound removes the users whose bans this node discovered while syncing its rules.
func (s *server) expelFound(ctx context.Context, bans []access.Ban) {
	a, err := s.expel(ctx, refusals(bans, s.Access.Now()))
	if err != nil && !errors.Is(err, context.Canceled) {
		s.Cluster.Log.Warn().Err(err).Msg("banned users may remain in rooms on this node until they disconnect")
	}
	if len(a.Rooms)+a.Connections > 0 {
		s.Cluster.Log.Info().Strs("rooms", a.Rooms).Int("connections", a.Connections).Msg("banned users removed")
	}
}
