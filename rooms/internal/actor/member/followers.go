package member

import (
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/actor/deadline"
	"github.com/limpet-games/limpet/wire"
)

// Discard is the port that drops all output. Members are bound to it during a replay, whose output has already been sent,
// and until they are back after a migration or an outage.
type Discard struct{}

func (Discard) Send(peer.Kind, []byte, []byte)      {}
func (Discard) SendAhead(peer.Kind, []byte, []byte) {}
func (Discard) Handle() wire.Handle                 { return 0 }

// FollowTimeout is how long members have to follow a migration before they
// count as disconnected.
const FollowTimeout = 3 * time.Second

// IsFollower reports whether m counts as connected without having a connection.
func (m *Member) IsFollower() bool { return m.port != nil && m.port.discards() }

// MakeFollower ends m's connection or its grace period.
func (r *Roster) MakeFollower(m *Member) {
	m.Unbind()
	r.endAbsence(m)
	m.Bind(Discard{})
	r.changes++
}

// Followers returns the followers. The result must not be modified.
func (o *Output) Followers() []*Member {
	if q := o.port(Discard{}); q != nil {
		return q.members
	}
	return nil
}

// AwaitFollowers starts the FollowTimeout. Until StopAwaiting, or until all are back, it keeps Latest messages for them.
func (o *Output) AwaitFollowers() {
	if o.HasPort(Discard{}) {
		o.ownRare().followUntil = deadline.InstantOf(o.env.Clock.Wall.Add(FollowTimeout))
	}
}

// FollowUntil returns the end of the FollowTimeout, or 0 if no follower is awaited.
func (o *Output) FollowUntil() deadline.Instant { return o.followUntil }

// Awaits reports whether m is a follower that is awaited.
func (o *Output) Awaits(m *Member) bool { return o.followUntil != 0 && m.IsFollower() }

// StopAwaiting undoes AwaitFollowers.
func (o *Output) StopAwaiting() {
	if o.followUntil != 0 {
		o.followUntil, o.unseen = 0, nil
	}
}

// Slept extends grace periods and the FollowTimeout by a time in which no client could reconnect.
func (r *Roster) Slept(d time.Duration) {
	r.MoveGraces(func(since time.Time) time.Time { return since.Add(d) })
	if r.Out.followUntil != 0 {
		r.Out.followUntil += deadline.Instant(d)
	}
}
