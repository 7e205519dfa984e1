package engine

import (
	"fmt"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/wire"
)

// recordEvent adds an event about this host or one of its rooms to the operators' history.
func (c *Config) recordEvent(what history.What, room wire.RoomID, text string) {
	c.History.Add(history.Event{What: what, Room: string(room), Text: text})
}

// takeovers counts the recent failovers of rooms to this host.
type takeovers struct {
	mu    sync.Mutex
	rooms int       // guarded by mu
	since time.Time // of the first; guarded by mu
}

func (t *takeovers) add() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.rooms++; t.rooms == 1 {
		t.since = time.Now()
	}
}

// restartWithin is the time after a failure of its code in which a room's start counts as a restart.
const restartWithin = 10 * time.Second

// justFailed reports whether a room starts because its code failed, on any host, and not because its host is lost.
func (s *Supervisor) justFailed(id wire.RoomID) bool {
	return s.quarantine.FailedWithin(id, s.clock.At(time.Now()), restartWithin)
}

// flush records the takeovers since its last call as one event.
func (t *takeovers) flush(to *history.Log) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.rooms > 0 {
		text := "took over a room from a lost host"
		if t.rooms > 1 {
			text = fmt.Sprintf("took over %d rooms from a lost host", t.rooms)
		}
		to.Add(history.Event{Time: t.since, What: history.RoomsTaken, Text: text})
	}
	t.rooms = 0
}
