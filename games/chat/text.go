package chat

import (
	"encoding/json"

	"github.com/limpet-games/limpet/rooms"
)

// This file accepts a line as plain text, which is what "limpet join" and curl send.

// Problem is the message that explains why a line of plain text was rejected.
type Problem struct {
	Error string `json:"error"`
}

func (c *chat) talkText(r rooms.Room, m rooms.Member, text []byte) error {
	if err := c.talk(r, m, Say{string(text)}); err != nil {
		b, _ := json.Marshal(Problem{err.Error()}) // cannot fail for a string
		m.Send(b)
	}
	return nil
}

func (c *chat) postText(r rooms.Room, text []byte) (Posted, error) {
	return c.post(r, Say{string(text)})
}
