package route

import (
	"errors"
	"fmt"
)

// Creates reports whether a message is meant to create its room: its route says so, or is the only one for messages.
func Creates[R Any](routes []R, data []byte) bool {
	to, err := Find(routes, Message, data)
	messages, _ := countCreating(routes)
	return err == nil && (to.creates || messages == 1)
}

func countCreating[R Any](routes []R) (messages, creating int) {
	for i := range routes {
		if r := Route(routes[i]); r.role == Message {
			if messages++; r.creates {
				creating++
			}
		}
	}
	return messages, creating
}

// CheckCreating returns an error unless the routes say which messages create a room. byMessage tells whether any may.
func CheckCreating[R Any](routes []R, byMessage bool) error {
	for i := range routes {
		if r := Route(routes[i]); r.creates && r.role != Message {
			return fmt.Errorf("rooms.Creating takes a route of rooms.OnMessage, not that for %s %v", r.role, r.in)
		}
	}
	switch messages, creating := countCreating(routes); {
	case creating > 0 && !byMessage:
		return errors.New("rooms.Creating needs CreatedBy with rooms.Rooms, and neither PerUser nor Names")
	case creating == 0 && messages > 1 && byMessage:
		return errors.New("CreatedBy has rooms.Rooms, so say which of the messages may create a room, " +
			"as in rooms.Creating(rooms.OnMessage((*match).open))")
	}
	return nil
}
