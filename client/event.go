package client

import (
	"time"

	"github.com/limpet-games/limpet/wire"
)

// Event is an event of a room membership. It is a pointer to one of the event types in this package, such as *Joined or
// *Message, and is valid only during the call to Config.OnEvent.
type Event interface{ event() }

// Facts describe where a room runs and how many of this client's inputs it has.
type Facts struct {
	wire.Attach
	Member  wire.MemberID
	Gateway string // name of the gateway that the client is connected to
}

// Joined is a membership's first event.
type Joined struct{ Facts }

// Resumed reports that the membership was resumed after Dropped. Rewound or Gap follows if anything was lost.
type Resumed struct {
	Facts
	Away time.Duration // time since Dropped
}

// Attached reports that the room has a new owner, after a migration or failover, or that the gateway reconnected to the
// same owner. The client stayed connected. Rewound or Gap follows if anything was lost.
type Attached struct{ Facts }

// Rewound reports that the room was restored from a checkpoint, which undoes all later changes. The room sends its full
// state, and the client resends the inputs that were not durable. From and To are the messages that were undone, or 0
// if unknown.
type Rewound struct {
	Epoch    wire.Epoch
	From, To wire.Seq
	// LostInputs counts the durable inputs that are undone too, and are not sent again. It is 0 unless the store has gone back,
	// as when an operator restores a backup.
	LostInputs int
}

// Gap reports that the client missed messages From to To, or an unknown range if they are 0. The room sends its full
// state.
type Gap struct {
	Epoch    wire.Epoch
	From, To wire.Seq
}

// Class is the delivery class of a message.
type Class uint8

// The delivery classes.
const (
	Reliable  Class = iota // has a Seq
	Latest                 // has a Key
	Ephemeral              // has neither
)

// Message is a message from the room.
type Message struct {
	Epoch   wire.Epoch
	Seq     wire.Seq
	Class   Class
	Key     uint32
	Payload []byte
}

// Shared reports a new shared state. Room.Sees returns the state as it was when the messages that follow this event
// were sent. Version is the room's time in milliseconds, or 0 if the room has stopped sharing state.
type Shared struct {
	Epoch   wire.Epoch
	Version wire.Version
}

// Ack acknowledges this client's inputs. The room has handled those up to Applied, and those up to Durable survive a
// crash.
type Ack struct {
	Applied, Durable wire.Input
	Count            uint64 // reliable messages addressed to this member so far
}

// Waiting reports that the room is being located or restored or, with wire.CodeBusy, that this client reads too slowly
// to receive its messages. With wire.CodeFull, a join waits for a place in a full cluster. For is how long this has lasted.
type Waiting struct {
	Code wire.Code
	For  time.Duration
}

// Store reports whether inputs are becoming durable. Running is false during a store outage, while Ack.Durable does not
// advance. Assume true after Joined, Resumed and Attached.
type Store struct{ Running bool }

// Failed reports that the room rejected input N: its code failed on it (wire.CodeInputFailed) or refused it
// (wire.CodeRefused), or it fits none of the kind's routes (wire.CodeBadRequest).
type Failed struct {
	N    wire.Input
	Code wire.Code
	Text string
}

// GaveUp reports that the client's input buffer was full, and that it discarded inputs From to To. They are lost only
// if the room needs them to be resent, in which case Skipped follows. The event is delivered no later than the next
// frame.
type GaveUp struct{ From, To wire.Input }

// Skipped reports that the room continued without inputs From to To, which the client had discarded.
type Skipped struct{ From, To wire.Input }

// Dropped reports that the connection was lost, or that the client has given it up for another. The client reconnects automatically.
type Dropped struct {
	Code wire.Code // the close code, or CodeNone
	Err  error
}

// Notice is an operator's announcement to players, in plain text.
type Notice struct {
	Text      string
	Everybody bool // addressed to all players, not only this room's; delivered once for each of the client's rooms
}

// Left is a membership's last event. Code is the reason why it ended.
type Left struct {
	Code wire.Code
	Text string
}

// Error is an error that the gateway or the room reported.
type Error struct{ wire.Error }

// Violation reports that the server violated the protocol, for example by silently losing, repeating or reordering
// messages.
type Violation struct{ Text string }

func (*Joined) event()    {}
func (*Resumed) event()   {}
func (*Attached) event()  {}
func (*Rewound) event()   {}
func (*Gap) event()       {}
func (*Message) event()   {}
func (*Shared) event()    {}
func (*Ack) event()       {}
func (*Waiting) event()   {}
func (*Store) event()     {}
func (*Failed) event()    {}
func (*GaveUp) event()    {}
func (*Skipped) event()   {}
func (*Dropped) event()   {}
func (*Notice) event()    {}
func (*Left) event()      {}
func (*Error) event()     {}
func (*Violation) event() {}

type delivery struct {
	room  *Room
	event Event
}

// emit queues an event for deliver. Only the run loop calls it, with c.mu held.
func (c *Client) emit(r *Room, e Event) {
	c.events = append(c.events, delivery{r, e})
}

// deliver calls OnEvent with the queued events, and then wakes the calls that wait for them. Only the run loop calls
// it, without holding c.mu.
func (c *Client) deliver() {
	for i, d := range c.events {
		c.events[i] = delivery{}
		if changed, ok := d.event.(*statusChanged); ok {
			c.cfg.OnStatus(d.room, changed.Status)
		} else {
			c.cfg.OnEvent(d.room, d.event)
		}
	}
	c.events = c.events[:0]
	c.updates.deliver(c.cfg.OnUpdate)
	for i, ch := range c.woken {
		c.woken[i] = nil
		close(ch)
	}
	c.woken = c.woken[:0]
}
