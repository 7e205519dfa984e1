package live

import (
	"context"
	"errors"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/rooms/internal/engine"
	"github.com/limpet-games/limpet/wire"
)

// maxExpelling is the number of rooms that Expel queries concurrently.
const maxExpelling = 64

// expelPasses is how often Expel searches for rooms, because a user may be transferred during a pass.
const expelPasses = 2

// errInTransit is the result of a kick that a transfer could outrun.
var errInTransit = &wire.Error{Code: wire.CodeBusy, RetryMS: 200, Text: "the player is being transferred to another room, and was not removed: retry"}

// Kick implements api.Host.
func (cs *Commands) Kick(ctx context.Context, o api.RoomOrder) error {
	return cs.do(ctx, o.Room, engine.Command{Run: func(now time.Time, l engine.Loop) (engine.Await, error) {
		member := wire.MemberID(o.Member)
		if l.Actor().Roster().InTransit(member) {
			return engine.Await{}, errInTransit
		}
		kept, ok := l.Actor().AdminKick(now, member, o.Reason)
		if !ok {
			return engine.Await{}, badRequest("the room has no such member")
		}
		l.Log().Info().Uint64("member", o.Member).Str("reason", o.Reason).Msg("operator kicked a member")
		return engine.Durable(kept), nil
	}})
}

// Expel implements api.Host. After an error there may be more rooms with such a member, because rooms migrate and members are
// transferred.
func (cs *Commands) Expel(ctx context.Context, reasons map[string]string) (from []wire.RoomID, err error) {
	release, err := cs.cfg.InFlight.Acquire()
	if err != nil {
		return nil, err
	}
	defer release()
	asked := map[engine.Instance]bool{}
	for range expelPasses {
		var found []engine.Instance
		for name := range reasons {
			for _, r := range cs.cfg.Engine.InstancesWith(name) {
				if !asked[r] {
					asked[r], found = true, append(found, r)
				}
			}
		}
		some, failed := cs.expelFrom(ctx, found, reasons)
		from, err = append(from, some...), errors.Join(err, failed)
	}
	slices.Sort(from)
	return slices.Compact(from), err
}

func (cs *Commands) expelFrom(ctx context.Context, all []engine.Instance, reasons map[string]string) (from []wire.RoomID, err error) {
	var mu sync.Mutex
	var asking sync.WaitGroup
	slots := make(chan struct{}, maxExpelling)
	for _, r := range all {
		slots <- struct{}{}
		asking.Go(func() {
			defer func() { <-slots }()
			x := &expulsion{reasons: reasons}
			current, _ := cs.cfg.Engine.Find(r.ID())
			failed := current.Do(ctx, engine.Command{Run: x.run})
			mu.Lock()
			defer mu.Unlock()
			if failed == nil && x.inTransit {
				err = errors.Join(err, errInTransit)
			}
			switch {
			case failed == nil && x.expelled:
				from = append(from, r.ID())
			case failed != nil && !endedWithout(r, reasons):
				err = errors.Join(err, failed)
			}
		})
	}
	asking.Wait()
	return from, err
}

// endedWithout reports whether a room has ended or migrated without any of the users. On a busy host, some always do.
func endedWithout(r engine.Instance, users map[string]string) bool {
	if !r.HasEnded() {
		return false
	}
	last := r.Members()
	return engine.MembersAreCurrent(last) && !slices.ContainsFunc(last, func(p member.Status) bool {
		_, named := users[p.User()]
		return named
	})
}

// expulsion removes the members of one room whose users or address hashes are named.
type expulsion struct {
	reasons map[string]string

	expelled  bool
	inTransit bool // a member may escape to another room
}

func (x *expulsion) run(now time.Time, l engine.Loop) (awaits engine.Await, _ error) {
	a := l.Actor()
	for _, m := range a.Roster().Infos(math.MaxInt) {
		reason, named := x.reasonFor(m.User)
		if !named {
			reason, named = x.reasonFor(a.Roster().LastAddress(m.ID))
		}
		if !named {
			continue
		}
		inTransit := a.Roster().InTransit(m.ID)
		kept, ok := a.Expel(now, m.ID, reason)
		if inTransit {
			x.inTransit = true
		} else if staysAway := !m.Connected && a.Roster().Has(m.ID); ok && staysAway { // on a seat of her own
			awaits = engine.Durable(kept)
		} else if ok {
			x.expelled, awaits = true, engine.Durable(kept)
			l.Log().Info().Uint64("member", uint64(m.ID)).Str("user", m.User).Str("reason", reason).Msg("operator expelled a member")
		}
	}
	return awaits, nil
}

func (x *expulsion) reasonFor(name string) (reason string, named bool) {
	reason, named = x.reasons[name]
	return reason, named && name != ""
}
