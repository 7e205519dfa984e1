package board

import (
	"encoding/json"

	"github.com/limpet-games/limpet/rooms"
)

// This file serves older pages, whose inputs do not name their type. A new game needs none of it.

// Request is an input of such a page.
type Request struct {
	Do     string `json:"do"`               // "drop", "resign" or "rematch" for players; "sit" for spectators
	Column int    `json:"column,omitempty"` // for "drop", starting at 0
}

// Problem is the message that explains why a Request was rejected.
type Problem struct {
	Error string `json:"error"`
}

func (t *table) untyped(r rooms.Room, m rooms.Member, data []byte) error {
	var in Request
	var err error
	switch {
	case json.Unmarshal(data, &in) != nil:
		err = rooms.Refuse("send a JSON object with do")
	case in.Do == "drop":
		err = t.drop(r, m, Drop{in.Column})
	case in.Do == "resign":
		err = t.resign(r, m, Resign{})
	case in.Do == "rematch":
		err = t.rematch(r, m, Rematch{})
	case in.Do == "sit":
		err = t.takeSeat(r, m, Sit{})
	default:
		err = rooms.Refuse("do must be drop, resign, rematch or sit")
	}
	if err != nil {
		b, _ := json.Marshal(Problem{err.Error()}) // cannot fail for a string
		m.Send(b)
	}
	return nil
}
