package actor

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// timer is a pending timer. It is part of the checkpoint format.
type timer struct {
	_    struct{} `cbor:",toarray"`
	Name string
	Due  int64 // in Unix nanoseconds

	alarm bool // saved separately, in saved.Alarms
}

func (t timer) compare(u timer) int {
	return cmp.Or(cmp.Compare(t.Due, u.Due), cmp.Compare(t.Name, u.Name))
}

// SetTimer implements rooms.Room. A negative d counts as 0.
func (r *Room) SetTimer(name string, d time.Duration) {
	if !is[rooms.Timed](r.game.handler) {
		panic(fmt.Errorf("timer %.70q: handler %T has no method Timer(rooms.Room, string)", name, r.game.handler))
	}
	if r.readOnly {
		return
	}
	r.StopTimer(name)
	if len(r.timers) >= rooms.MaxTimers {
		panic(fmt.Errorf("timer %.70q: the limit is %d timers per room", name, rooms.MaxTimers))
	}
	r.addTimer(timer{Name: name, Due: r.now.Add(max(d, 0)).UnixNano()})
}

func (r *Room) addTimer(t timer) {
	i, _ := slices.BinarySearchFunc(r.timers, t, timer.compare)
	r.timers = slices.Insert(r.timers, i, t)
	r.commit.Changed()
}

// StopTimer cancels a timer, even if it is already due and queued behind
// others.
func (r *Room) StopTimer(name string) {
	if r.readOnly {
		return
	}
	is := func(t timer) bool { return t.Name == name }
	if i := slices.IndexFunc(r.timers, is); i >= 0 {
		r.timerRemoved(r.timers[i])
		r.timers = slices.Delete(r.timers, i, i+1)
		r.commit.Changed()
	}
	if i := slices.IndexFunc(r.firing, is); i >= 0 {
		r.firing = slices.Delete(r.firing, i, i+1)
	}
}

// runTimers runs the timers that are due, but not those set in the meantime.
// Otherwise a timer that resets itself with no delay would block the room.
func (r *Room) runTimers() {
	now := r.now.UnixNano()
	n := 0
	for n < len(r.timers) && r.timers[n].Due <= now {
		r.timerRemoved(r.timers[n])
		n++
	}
	if n == 0 {
		return
	}
	r.firing = append(r.firing[:0], r.timers[:n]...)
	r.timers = slices.Delete(r.timers, 0, n)
	r.commit.Changed()
	for r.runs() && len(r.firing) > 0 {
		t := r.firing[0]
		r.firing = slices.Delete(r.firing, 0, 1)
		r.onTimer(t)
	}
}

// hastenTimer makes a pending timer due no later than due.
func (r *Room) hastenTimer(name string, due int64) {
	if i := slices.IndexFunc(r.timers, func(t timer) bool { return t.Name == name && t.Due > due }); i >= 0 {
		r.timers[i].Due = due
		slices.SortFunc(r.timers, timer.compare)
	}
}
