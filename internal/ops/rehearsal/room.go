// Package rehearsal judges a build by what happens when the stored rooms are loaded into it. Hosts and serve both call it, so
// a build gets the same verdict however it is deployed.
package rehearsal

import (
	"bufio"
	"encoding/json"
	"errors"
	"io"
	"os/exec"

	"github.com/limpet-games/limpet/internal/base/state/loss"
	"github.com/limpet-games/limpet/internal/base/sys/textfile"
	"github.com/limpet-games/limpet/wire"
)

// Room is the result of loading one stored room. The command "rehearse --json" prints each as a line.
//
// Lost names the data that the build has no place for, as Kind.Obsolete accepts it:
//
//   - "State.Players.Gold" is a field that is gone, that Upgrade empties, or whose new type would round it. The path has the saved names, without map keys and indexes.
//   - "State.Slots[3:]" is the end of an array that has become shorter.
//   - "State.Pet.(mygame/game.Dog)" is a value in an interface, whose type the build lacks.
//   - "constant Sword" is a saved value of one of Kind.Constants, which would mean something else.
//   - "State" is the whole state, if the handler has no State method or the durability is None, or if Upgrade reads none of it.
//   - "message Credit" is a message that has no route.
//   - "task survey" is a pending task that has no function.
//   - "alarms" are lost if the handler has no Timer method.
type Room struct {
	Room    wire.RoomID `json:"room"`
	OK      bool        `json:"ok"`
	Error   string      `json:"error,omitempty"`
	Lost    []string    `json:"lost,omitempty"` // if set, the room loads, but is not OK
	Warning string      `json:"warning,omitempty"`
	Version uint32      `json:"state_version"`
	Bytes   int         `json:"bytes"`
	Entries int         `json:"journal_entries,omitempty"`
	Recent  bool        `json:"-"` // the build that has run last has saved it, so it has worked there

	Expiry *loss.Expiry `json:"expiry,omitempty"`
}

// Broken reports whether the room would not load.
func (r Room) Broken() bool { return !r.OK && len(r.Lost) == 0 }

// ReadOutput calls visit for each room in the output of "rehearse --json", which run writes. It skips what the game itself prints.
// run must return when its writer fails.
func ReadOutput(run func(out io.Writer) error, visit func(Room) error) error {
	r, w := io.Pipe()
	ended := make(chan error, 1)
	go func() {
		ended <- run(w)
		_ = w.Close() // never fails
	}()
	foundFaults := false
	err := eachRoom(r, func(room Room) error {
		foundFaults = foundFaults || !room.OK
		return visit(room)
	})
	_ = r.Close() // likewise
	runErr := <-ended
	if err != nil {
		return err
	}
	if exit, ok := errors.AsType[*exec.ExitError](runErr); ok && exit.ExitCode() == 1 && foundFaults {
		return nil // that status only repeats the results
	}
	return runErr
}

func eachRoom(r io.Reader, visit func(Room) error) error {
	for lines := bufio.NewReader(r); ; {
		line, readErr := lines.ReadBytes('\n')
		var parsed struct {
			Room
			OK *bool `json:"ok"`
		}
		if json.Unmarshal(textfile.FindJSON(line, `{"room":`), &parsed) == nil && parsed.OK != nil {
			parsed.Room.OK = *parsed.OK
			if err := visit(parsed.Room); err != nil {
				return err
			}
		}
		if readErr != nil { // the pipe reports only its end
			return nil
		}
	}
}

// OnlyChanged is the setting with which deploys run that command. It is a variable, because earlier builds lack the flag.
const OnlyChanged = "LIMPET_ONLY_CHANGED=true"
