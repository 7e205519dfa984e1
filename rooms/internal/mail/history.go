package mail

import (
	"bytes"

	"github.com/limpet-games/limpet/wire"
)

// maxHistory is the number of records that a History keeps.
const maxHistory = 16

// History holds what happened last to the messages of a room's instance, for developers. It has no data of the messages
// but the names of their types, and is not saved. The zero value is empty.
type History struct {
	records []Record // a ring
	added   uint64
}

// Record is one step of a message.
type Record struct {
	Peer wire.RoomID
	Step Step
	name [31]byte // padded with zeros; a string would be allocated
}

// Step is what happened to a message.
type Step uint8

// The steps. All but StepReceived are those of the room's own messages.
const (
	StepSent Step = iota
	StepReceived
	StepDeferred
	StepReplied
	StepRefused
	StepFailed
)

func (s Step) String() string {
	return [...]string{"sent", "received", "deferred", "replied", "refused", "failed"}[s]
}

// StepOf returns the step for an outcome.
func StepOf(c Code) Step {
	switch c {
	case Replied:
		return StepReplied
	case Deferred:
		return StepDeferred
	case Refused, RefusedMember:
		return StepRefused
	}
	return StepFailed
}

// Type returns the start of the name of the message's type, "(transfer)", or "" for raw bytes.
func (r *Record) Type() string { return string(bytes.TrimRight(r.name[:], "\x00")) }

// Add records a step of the message with the given data.
func (h *History) Add(step Step, peer wire.RoomID, service Service, data []byte) {
	r := Record{Peer: peer, Step: step}
	if service == Transfer {
		copy(r.name[:], "(transfer)")
	} else if rest, typed := bytes.CutPrefix(data, []byte(`{"type":"`)); typed { // as rooms.Encode writes it
		name, _, _ := bytes.Cut(rest, []byte(`"`))
		copy(r.name[:], name)
	}
	if len(h.records) < maxHistory {
		h.records = append(h.records, r)
	} else {
		h.records[h.added%maxHistory] = r
	}
	h.added++
}

// All iterates over the records, oldest first, with their numbers, which count from 1.
func (h *History) All(yield func(uint64, *Record) bool) {
	for n := h.added - uint64(len(h.records)); n < h.added; n++ {
		if !yield(n+1, &h.records[n%maxHistory]) {
			return
		}
	}
}
