package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/wire"
)

// GetHistory collects the recent events of all nodes.
var GetHistory = route(opshttp.RoleRead, "GET /v1/history", (*server).events)

// nodeEvents returns a node's part of the history. The console polls it, so it is not audited.
var nodeEvents = readCall("events", (*server).eventsHere)

// Limits of a history request.
const (
	defaultEvents  = 500
	maxEvents      = 5000
	historyTimeout = 2 * time.Second
)

func (s *server) events(ctx context.Context, o api.EventsOrder) (api.Events, error) {
	if err := checkEventsOrder(o); err != nil {
		return api.Events{}, err
	}
	return s.collectEvents(ctx, o, nil), nil
}

func checkEventsOrder(o api.EventsOrder) error {
	if o.Within < 0 || o.Most < 0 || o.Most > maxEvents || len(o.User) > wire.MaxUserLen {
		return wire.Refuse(wire.CodeBadRequest, fmt.Sprintf("history: want since in seconds, a limit of at most "+
			"%d, and a user name of at most %d bytes", maxEvents, wire.MaxUserLen))
	}
	if !o.Until.IsZero() && !o.Until.After(o.From) {
		return wire.Refuse(wire.CodeBadRequest, "history: until is not after from")
	}
	return nil
}

// startOf returns when a period begins.
func startOf(p api.Period, now time.Time) time.Time {
	switch {
	case !p.From.IsZero():
		return p.From
	case p.Within > 0:
		return now.Add(-time.Duration(min(p.Within, 1e9) * float64(time.Second)))
	case !p.Until.IsZero():
		return p.Until.Add(-api.DefaultPeriod)
	}
	return now.Add(-api.DefaultPeriod)
}

// collectEvents returns the events that an order selects. p is where its user is now, or nil if that is not known yet.
func (s *server) collectEvents(ctx context.Context, o api.EventsOrder, p *api.Player) api.Events {
	o.Most = cmp.Or(o.Most, defaultEvents)
	o.Players = o.Players || o.Room != "" || o.User != "" || o.Conn != ""
	o.Node, _, _ = strings.Cut(o.Node, "#")
	now := s.Cluster.Mesh.Clock().At(time.Now())
	from := startOf(o.Period, now)
	o.Period = api.Period{Within: max(now.Sub(from), time.Millisecond).Seconds(), Until: o.Until} // an age needs no common clock
	var all api.Events
	if o.User == "" && o.Conn == "" {
		all, _ = s.askForEvents(ctx, o, now)
	} else {
		all = s.playerEvents(ctx, o, p, from, now)
	}
	all.Events = slices.DeleteFunc(all.Events, func(e api.Event) bool {
		return e.End().Before(from) || !o.Until.IsZero() && !e.Time.Before(o.Until) ||
			o.Node != "" && e.Node != o.Node || o.Room != "" && e.Room != o.Room
	})
	over := max(0, len(all.Events)-o.Most)
	all.LeftOff += over
	all.Events = all.Events[over:]
	if !all.From.After(from) {
		all.From = time.Time{}
	}
	if all.KeptFrom.Sub(from) < api.MergeWindow { // nodes respond a little later
		all.KeptFrom = time.Time{}
	}
	all.Started = slices.DeleteFunc(all.Started, func(n api.NodeStart) bool { return !n.Time.After(history.Later(from, all.KeptFrom)) })
	return all
}

// playerEvents returns the events of a user or a connection, and more than the order selects: those after the period
// show where the player was during it, and those before have the round trip.
func (s *server) playerEvents(ctx context.Context, o api.EventsOrder, p *api.Player, from, now time.Time) api.Events {
	wide := api.Period{Within: o.Within + history.RoundTripInterval.Seconds()}
	all, nodes := s.askForEvents(ctx, api.EventsOrder{Period: wide, User: o.User, Conn: o.Conn, Players: true, Most: maxEvents}, now)
	user, last := o.User, map[string]int{} // by connection
	for i, e := range all.Events {
		switch user = cmp.Or(user, e.User); {
		case !e.Time.Before(from):
		case e.What == history.RoundTrip:
			last[e.Conn] = i
		case e.What == history.Disconnected:
			delete(last, e.Conn)
		}
	}
	if len(last) > 0 {
		all.LastRoundTrip = new(all.Events[slices.Max(slices.Collect(maps.Values(last)))])
	}
	switch {
	case p != nil:
	case user != "":
		p = new(s.findPlayer(ctx, nodes, user))
	default:
		p = new(api.Player)
	}
	s.addSharedLag(ctx, &all, nodes, o, p)
	return all
}

// askForEvents merges the nodes' parts of the history, and returns the nodes that responded.
func (s *server) askForEvents(ctx context.Context, o api.EventsOrder, now time.Time) (all api.Events, responded []*directory.Node) {
	ctx, cancel := context.WithTimeout(ctx, historyTimeout)
	defer cancel()
	all.Missing = []api.Unreached{}
	for _, got := range atAll(ctx, s, nodeEvents, s.nodes(), o) {
		all.Asked++
		if got.Err != nil {
			all.Missing = append(all.Missing, got.Missing())
			continue
		}
		part := got.Value.V
		responded = append(responded, got.Node)
		all.Answered++
		all.LeftOff += part.LeftOff
		all.From = history.Later(all.From, part.From)
		all.KeptFrom = history.Later(all.KeptFrom, part.KeptFrom)
		all.Started = append(all.Started, part.Started...)
		all.Events = append(all.Events, part.Events...)
	}
	all.Events = mergeEvents(all.Events)
	return all, responded
}

// mergeEvents sorts events by time, and merges the records that several nodes made of the same event.
func mergeEvents(all []api.Event) []api.Event {
	slices.SortStableFunc(all, func(a, b api.Event) int { return a.Time.Compare(b.Time) })
	type what struct {
		what history.What
		node string
		room string
	}
	last := map[what]int{}
	out := make([]api.Event, 0, len(all))
	for _, e := range all {
		k := what{e.What, e.Node, e.Room}
		if at, ok := last[k]; ok && sameEvent(&out[at], &e) {
			if len(e.SeenBy) == 0 { // prefer the affected node's own record
				e.Time = out[at].Time
				out[at] = e
			} else if len(out[at].SeenBy) > 0 {
				out[at].SeenBy = append(out[at].SeenBy, e.SeenBy...)
			}
			continue
		}
		last[k] = len(out)
		out = append(out, e)
	}
	return out
}

// sameEvent reports whether two records describe the same event. A node records each event only once.
func sameEvent(a, b *api.Event) bool {
	own := len(a.SeenBy) == 0 && len(b.SeenBy) == 0
	twice := slices.ContainsFunc(b.SeenBy, func(by string) bool { return slices.Contains(a.SeenBy, by) })
	return b.Time.Sub(a.Time) < api.MergeWindow && !own && !twice && a.Operator == "" && b.Operator == ""
}

// eventsHere returns this node's part of the history.
func (s *server) eventsHere(_ context.Context, o api.EventsOrder) (api.Events, error) {
	return s.findHere(o, history.Filter{Players: o.Players, Node: o.Node, Room: o.Room, User: o.User, Conn: o.Conn, Most: o.Most}), nil
}

// findHere searches this node's history in the order's period. Times are on the cluster's clock.
func (s *server) findHere(o api.EventsOrder, f history.Filter) (part api.Events) {
	now, self := time.Now(), s.Cluster.ID.Name()
	ahead := s.Cluster.Mesh.Clock().At(now).Sub(now.Round(0))
	shared := func(t time.Time) time.Time { return t.Add(ahead).UTC() }
	f.Self, f.Since = self, startOf(o.Period, shared(now)).Add(-ahead)
	if !o.Until.IsZero() {
		f.Until = o.Until.Add(-ahead)
	}
	found := s.Cluster.History.Find(f)
	part.Events, part.LeftOff = make([]api.Event, len(found.Events)), found.LeftOff
	part.KeptFrom, part.Started = shared(now.Add(-history.Keep)), []api.NodeStart{{Node: self, Time: shared(found.Began)}}
	if !found.From.IsZero() {
		part.From = shared(found.From)
	}
	for i, e := range found.Events {
		e.User = cmp.Or(e.User, o.User) // for shared lag
		if e.What == history.Lag {
			part.Events[i].Detail = e.Text
		}
		e.Time, e.Text = shared(e.Time), e.Sentence()
		part.Events[i].Event = e
		if e.Node != self {
			part.Events[i].SeenBy = []string{self}
		}
	}
	return part
}

// recordCommand adds an operator's command to the history, with the error if it failed. Dry runs are not recorded.
func (s *server) recordCommand(ctx context.Context, came time.Time, name string, order any, refused error) {
	tree, err := jsonTree(order)
	fields, isObject := tree.(map[string]any)
	if err != nil || !isObject || fields["dry_run"] == true {
		return
	}
	text := func(field string) string {
		v, _ := fields[field].(string)
		delete(fields, field)
		return v
	}
	e := history.Event{Time: came, What: history.Order, Operator: cmp.Or(opshttp.OperatorOf(ctx), "operator"), Room: text("room"),
		User: text("user"), Node: cmp.Or(text("host"), text("node"))}
	for _, of := range []string{e.Node, e.Room, e.User} {
		if of != "" {
			name += " " + of
		}
	}
	delete(fields, "baseline") // of a halt; it is too long to read
	var more []string
	for _, field := range slices.Sorted(maps.Keys(fields)) {
		more = append(more, formatSetting(field, fields[field]))
	}
	e.Text = e.Operator + " requested: " + name
	if len(more) > 0 {
		e.Text += " (" + strings.Join(more, ", ") + ")"
	}
	if refused != nil {
		e.Text = wire.Clip(e.Text, 120) + "; rejected: " + refused.Error()
	}
	s.Cluster.History.Add(e)
}

// inSeconds lists the command fields that are durations in seconds.
var inSeconds = []string{"deadline", "for", "patience", "pause", "unused"}

// formatSetting formats a command field. Durations are written as the CLI accepts them.
func formatSetting(name string, value any) string {
	if n, is := value.(json.Number); is && slices.Contains(inSeconds, name) {
		if d, err := time.ParseDuration(n.String() + "s"); err == nil {
			value = d
		}
	}
	return fmt.Sprintf("%s %v", name, value)
}
