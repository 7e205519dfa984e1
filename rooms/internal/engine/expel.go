package engine

import (
	"context"
	"errors"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/wire"
)

// maxExpelling is the number of rooms that Expel queries concurrently.
const maxExpelling = 64

// expelPasses is how often Expel searches for rooms, because a user may be transferred during a pass.
const expelPasses = 2

// errInTransit is the result of a kick that a transfer could outrun.
var errInTransit = &wire.Error{Code: wire.CodeBusy, RetryMS: 200, Text: "the player is being transferred to another room, and was not removed: retry"}

// Expel removes users from all live rooms; reasons maps each user to the reason that they receive. It returns the rooms
// that had such a member, once the removal is durable. After an error there may be more, because rooms migrate
// and members are transferred.
func (cs *Commands) Expel(ctx context.Context, reasons map[string]string) (from []wire.RoomID, err error) {
	free, err := cs.operatorSlots.acquire()
	if err != nil {
		return nil, err
	}
	defer free()
	asked := map[*room]bool{}
	for range expelPasses {
		some, failed := cs.expelFrom(ctx, cs.table.names.find(reasons, asked), reasons)
		from, err = append(from, some...), errors.Join(err, failed)
	}
	slices.Sort(from)
	return slices.Compact(from), err
}

func (cs *Commands) expelFrom(ctx context.Context, rooms []*room, reasons map[string]string) (from []wire.RoomID, err error) {
	var mu sync.Mutex
	var asking sync.WaitGroup
	slots := make(chan struct{}, maxExpelling)
	for _, r := range rooms {
		slots <- struct{}{}
		asking.Go(func() {
			defer func() { <-slots }()
			o := &roomCommand{do: commandExpel, reasons: reasons}
			_, failed := cs.table.find(r.id).give(ctx, o)
			mu.Lock()
			defer mu.Unlock()
			if failed == nil && o.inTransit {
				err = errors.Join(err, errInTransit)
			}
			switch {
			case failed == nil && o.expelled > 0:
				from = append(from, r.id)
			case failed != nil && !r.endedWithout(reasons):
				err = errors.Join(err, failed)
			}
		})
	}
	asking.Wait()
	return from, err
}

// endedWithout reports whether the room has ended or migrated without any of the users. On a busy host, some always do.
func (r *room) endedWithout(users map[string]string) bool {
	if !r.hasEnded() {
		return false
	}
	last := r.members() // a large room's list may be up to a second old
	return len(last) <= largeMemberList && !slices.ContainsFunc(last, func(p actor.MemberStatus) bool {
		_, named := users[p.User()]
		return named
	})
}

// expel removes the members whose users or address hashes are named.
func (r *room) expel(now time.Time, o *roomCommand) {
	for _, m := range r.actor.MemberInfos(math.MaxInt) {
		reason, ok := o.reasons[m.User]
		if ok = ok && m.User != ""; !ok {
			address := r.actor.LastAddress(m.ID)
			reason, ok = o.reasons[address]
			ok = ok && address != ""
		}
		if !ok {
			continue
		}
		inTransit := r.actor.InTransit(m.ID)
		if kept, ok := r.actor.AdminKick(now, m.ID, reason); inTransit {
			o.inTransit = true
		} else if ok {
			o.kept = kept
			o.expelled++
			r.log().Info().Uint64("member", uint64(m.ID)).Str("user", m.User).Str("reason", reason).Msg(
				"operator expelled a member")
		}
	}
}
