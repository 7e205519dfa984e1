package meter

import (
	"slices"
	"time"
)

// transfer is a member's way to its next room.
type transfer struct {
	kind  Kind
	began time.Time // zero if there is none
}

// maxActions limits the actions that a stay remembers. Any other may be a cause.
const maxActions = 32

// causes finds the input that has caused a transfer. A room applies no inputs of a member in transit, so only the last
// applied one can be the cause. It is not, if the member has done the same before and stayed.
type causes struct {
	actions []any     // of the applied inputs
	sent    time.Time // of the last applied input; zero if it is no cause
}

func (c *causes) applied(in input) {
	if slices.Contains(c.actions, in.action) {
		c.sent = time.Time{}
		return
	}
	c.sent = in.sent
	if len(c.actions) < maxActions {
		c.actions = append(c.actions, in.action)
	}
}

// Redirected records that the member was sent to another room. The inputs that only the redirect acknowledges count
// toward the transfer, and the room has dropped all later ones.
func (m *Member) Redirected(at time.Time) {
	cause := m.causes.sent
	if m.hasAck { // an ack precedes every redirect of a member that has sent inputs
		m.room.flushes.remove(m.ack.made)
		for _, in := range m.unacked {
			if in.n <= m.ack.applied { // the member has waited since, whatever the action
				cause = in.sent
			}
		}
	}
	switch {
	case !m.transfer.began.IsZero(): // the room has passed the member on before its first state
	case cause.IsZero():
		m.transfer = transfer{UnaskedTransfer, at}
	default:
		m.transfer = transfer{Transfer, cause}
	}
	m.endStay()
}

func (m *Member) endTransfer(at time.Time) {
	if t := m.transfer; !t.began.IsZero() {
		m.meter.record(t.kind, at.Sub(t.began))
		m.transfer = transfer{}
	}
}
