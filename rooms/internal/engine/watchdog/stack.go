package watchdog

import (
	"fmt"
	"regexp"
	"runtime/pprof"
	"strings"

	"github.com/limpet-games/limpet/wire"
)

// inActor matches the frames through which a room calls its game.
var inActor = regexp.MustCompile(`/rooms/internal/actor(/call|/record)?\.`)

// StackOf returns the stack of the goroutine that is running a room, or "" if there is none. It finds that by its label
// "room" in a profile, which unlike runtime.Stack does not stop the other rooms for long.
func StackOf(id wire.RoomID) string {
	var profile strings.Builder
	_ = pprof.Lookup("goroutine").WriteTo(&profile, 1) // a Builder does not fail
	label := fmt.Sprintf("%q:%q}\n", "room", id)
	for record := range strings.SplitSeq(profile.String(), "\n\n") {
		_, stack, labeled := strings.Cut(record, label)
		if labeled && inActor.MatchString(stack) { // goroutines that the room has started have its labels too
			return stack
		}
	}
	return ""
}
