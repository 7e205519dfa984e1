package lint

import (
	"fmt"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// Checker is the handler of a library's kind that depends on the program's other kinds, or on the date.
type Checker interface {
	CheckProgram(all []rooms.Kind, now time.Time) error
}

// Refuse returns the error of a kind's Checker, if it has one.
func Refuse(k rooms.Kind, all []rooms.Kind, now time.Time) (err error) {
	defer func() { _ = recover() }() // the room reports a panic in New when it starts
	if c, ok := k.New().(Checker); ok {
		if err = c.CheckProgram(all, now); err != nil {
			return fmt.Errorf("kind %s: %w", k.Name, err)
		}
	}
	return nil
}
