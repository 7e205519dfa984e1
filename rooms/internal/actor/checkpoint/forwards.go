package checkpoint

import (
	"iter"

	"github.com/limpet-games/limpet/rooms/internal/mail"
)

// Forward links a deferred response to the message whose outcome it will be; see rooms.Forward.
type Forward struct {
	_        struct{} `cbor:",toarray"`
	Number   uint64   // of the message
	Response uint64   // the ID of a Deferral
	Route    string   // the name of the request's type, which a message does not need
}

// Numbers yields the numbers of the messages that have no outcome.
func Numbers(s *mail.Saved) iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		for _, l := range s.Lanes {
			for _, list := range [...][]mail.Message{l.Open, l.Pending} {
				for _, m := range list {
					if !yield(m.N) {
						return
					}
				}
			}
		}
	}
}
