package alert

import (
	"cmp"
	"time"
)

// takeOverAfter is how long a node stands by after it has heard from a sender. It exceeds the longest round.
const takeOverAfter = 25 * time.Second

// State is what agents exchange. That of a node without URLs is zero.
type State struct {
	Group  string    `json:"group,omitempty"` // a hash of the URLs
	From   candidate `json:"from"`
	Ledger Ledger    `json:"ledger"`
}

// Sending reports whether the state is that of a sender.
func (s State) Sending() bool { return s.From.sending() }

// candidate is a node's standing in the choice of the sender.
type candidate struct {
	Node   string    `json:"node"`
	Since  time.Time `json:"since,omitzero"`  // when it became the sender; zero on standby
	Failed time.Time `json:"failed,omitzero"` // when its last message failed; zero if that succeeded
}

func (c candidate) sending() bool { return !c.Since.IsZero() }

// yieldsTo reports whether c leaves the sending to other. Of two senders, exactly one yields.
//
// A sender stays in office, so a node that keeps restarting disturbs nothing. But once its message has failed, the others get
// their turn, because it may be the only one that cannot reach the webhook.
func (c candidate) yieldsTo(other candidate) bool {
	switch {
	case !other.sending():
		return false
	case !other.Failed.Equal(c.Failed):
		return other.Failed.Before(c.Failed)
	case !c.sending():
		return true
	}
	return cmp.Or(other.Since.Compare(c.Since), cmp.Compare(other.Node, c.Node)) < 0
}

// Exchange takes in another node's state, and returns this one's.
func (a *Agent) Exchange(other State) State {
	a.mu.Lock()
	defer a.mu.Unlock()
	if other.Group == a.group {
		a.ledger.merge(other.Ledger)
		if a.self.yieldsTo(other.From) {
			a.self.Since, a.yielded = time.Time{}, time.Now()
		}
	}
	return State{Group: a.group, From: a.self, Ledger: a.ledger.clone()}
}

// State returns the agent's state.
func (a *Agent) State() State { return a.Exchange(State{}) }

// Restore takes in the state of an earlier process.
func (a *Agent) Restore(earlier State) {
	a.Exchange(State{Group: earlier.Group, Ledger: earlier.Ledger})
}

// claim makes this node a sender unless it has lately heard from one, and reports whether it is one.
func (a *Agent) claim() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.self.sending() && time.Since(a.yielded) >= takeOverAfter {
		a.self.Since, a.observer, a.nextBeat = a.now(), newObserver(a.cfg.URLs.canWhisper()), 0
	}
	return a.self.sending()
}

// resign ends this node's turn as the sender. A node that stops may respond for minutes yet, as while it waits for the store,
// and the others would stand by for all that time.
func (a *Agent) resign() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.self.Since = time.Time{}
}
