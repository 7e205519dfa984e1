package watchdog

import (
	"fmt"
	"runtime/pprof"
	"strings"

	"github.com/limpet-games/limpet/wire"
)

// StackOf returns the stack of the goroutine that is running a room, or "" if there is none. It finds that by its label
// "room" in a profile, which unlike runtime.Stack does not stop the other rooms for long.
func StackOf(id wire.RoomID) string {
	var profile strings.Builder
	_ = pprof.Lookup("goroutine").WriteTo(&profile, 1) // a Builder does not fail
	label := fmt.Sprintf("%q:%q}\n", "room", id)
	for record := range strings.SplitSeq(profile.String(), "\n\n") {
		_, stack, labeled := strings.Cut(record, label)
		if labeled && strings.Contains(stack, "/rooms/internal/actor.") { // goroutines that the room has started have its labels too
			return stack
		}
	}
	return ""
}
