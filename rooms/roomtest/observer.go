package roomtest

import (
	"log/slog"
	"strings"

	"github.com/limpet-games/limpet/rooms"
)

// observer is told what the rooms of a world do. Fuzz checks more with it than other tests do.
type observer interface {
	// log returns the log of a new instance.
	log(*Room) slog.Handler
	event(*Room)
	// stopped follows the checkpoint of a room that has stopped.
	stopped(*Room)
	// restored and started precede and follow the Start of a new instance.
	restored(*Room, rooms.Handler)
	started(*Room)
	// botJoined follows a bot's join of a further room.
	botJoined(p *Player, room string)
}

// logOnly is the observer of an ordinary test.
type logOnly struct{}

func (logOnly) log(rt *Room) slog.Handler {
	return slog.NewTextHandler(testLog{rt.t}, &slog.HandlerOptions{Level: slog.LevelDebug})
}

func (logOnly) event(*Room)                   {}
func (logOnly) stopped(*Room)                 {}
func (logOnly) restored(*Room, rooms.Handler) {}
func (logOnly) started(*Room)                 {}
func (logOnly) botJoined(*Player, string)     {}

// testLog writes a room's log to the test's.
type testLog struct{ t T }

func (l testLog) Write(p []byte) (int, error) {
	l.t.Logf("%s", strings.TrimSuffix(string(p), "\n"))
	return len(p), nil
}
