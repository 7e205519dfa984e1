package live

import (
	"context"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/internal/ops/query"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/rooms/internal/engine"
	"github.com/limpet-games/limpet/wire"
)

// queryCheck is the number of rooms between checks of a query's context.
const queryCheck = 512

// Query implements api.Host.
func (cs *Commands) Query(ctx context.Context, q *query.Query) (*query.Partial, error) {
	p := q.NewPartial()
	now, host, build := time.Now(), cs.cfg.Node.Name(), version.Program()
	var s engine.Status // reused, like row
	var row query.Room
	add := func(r engine.Instance) {
		r.Read(now, &s)
		fillRow(now, r, &s, &row)
		row.Host, row.Build = host, build
		p.Add(&row)
	}
	if id, isOne := q.OnlyRoom(); isOne { // each command for a room finds its host so
		if r, found := cs.cfg.Engine.Find(wire.RoomID(id)); found {
			add(r)
		}
		p.Rooms = uint64(cs.cfg.Engine.Rooms()) // the answer covers the others too
		return p, nil
	}
	var all uint64
	for r := range cs.cfg.Engine.Instances {
		if all%queryCheck == 0 && ctx.Err() != nil {
			return nil, ctx.Err()
		}
		add(r)
		all++
	}
	p.Rooms = all
	return p, nil
}

// fillRow describes a room for a query. It reuses to.Numbers.
func fillRow(now time.Time, r engine.Instance, s *engine.Status, to *query.Room) {
	c, m := costOf(s).Rounded(), &s.Messages
	*to = query.Room{
		Room: string(r.ID()), Kind: r.Kind().Name, Name: r.ID().Name(), Epoch: uint64(r.Claim().Epoch), Users: users(r),
		Labels: s.Labels, Numbers: to.Numbers[:0], Open: s.Open, Lasting: s.Lasting, Members: s.Members, Max: s.Max, Connected: s.Connected,
		Age: s.Age.Seconds(), Unsaved: s.Unsaved.Seconds(), Saves: s.Saves, Inputs: s.Inputs, Ticks: s.Ticks, Skipped: s.Skipped,
		Lateness: inMS(s.Lateness), Waiting: r.Queued(), Tasks: s.Tasks,
		CPU: c.CPU, Code: c.Code, Tick: c.TickMS, Lag: c.LagMS, State: c.StateBytes, Sent: c.Sent,
		Outbox: m.Outbox, Deferred: m.Deferred,
	}
	if !m.StalledSince.IsZero() {
		to.Stalled, to.Stall = now.Sub(m.StalledSince).Seconds(), m.Why
		if m.StalledOn != "" {
			to.Stall = string(m.StalledOn) + ": " + m.Why
		}
	}
	for _, n := range s.Numbers {
		to.Numbers = append(to.Numbers, query.Number(n))
	}
}

func inMS(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// users implements query.Users.
type users engine.Instance

func (u users) HasUser(match func(user string) bool) bool {
	return slices.ContainsFunc(engine.Instance(u).Members(), func(p member.Status) bool { return match(p.User()) })
}
