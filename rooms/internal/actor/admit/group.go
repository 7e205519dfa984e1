package admit

import (
	"errors"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/mail"
)

// groupTimeout is how long the results for a group may be used. It allows for the
// offers ahead of it.
const groupTimeout = 3 * Timeout

// GroupID identifies the message that offers a group to a room.
type GroupID struct {
	From mail.Address
	N    uint64
}

// Group holds the calls of the admit function for the members of one offer. The room does
// not accept the offer until the results are in, so nothing needs to be saved: the
// source repeats the offer to the next instance.
type Group struct {
	Done func() // called when the group stops waiting; set by the caller of ScreenGroup

	Results [][]byte  // for each member
	Code    mail.Code // if not mail.Replied, the offer is rejected with Text
	Text    string
	Failed  int // the index of the member whose Admit has failed

	apps    []*Application
	waiting int
	until   time.Time
}

// Waiting reports whether results are missing.
func (g *Group) Waiting() bool { return g.waiting > 0 }

// ScreenGroup starts the calls for a group. It returns nil at a limit.
func (q *Queue) ScreenGroup(id GroupID, members []rooms.Applicant) *Group {
	total := len(members)
	for _, g := range q.groups {
		total += len(g.Results)
	}
	if total > rooms.MaxLed {
		return nil
	}
	g := &Group{Results: make([][]byte, len(members)), waiting: len(members), until: q.room.Wall().Add(groupTimeout)}
	for i, who := range members {
		app, e := q.apply(who, func(result []byte, err error) {
			if g.Results[i], g.waiting = result, g.waiting-1; err != nil {
				q.fail(g, i, who.User, err)
			}
			if g.waiting == 0 {
				g.Done()
			}
		})
		if e != nil {
			q.stop(g)
			return nil
		}
		g.apps = append(g.apps, app)
	}
	if q.groups == nil {
		q.groups = map[GroupID]*Group{}
	}
	q.groups[id] = g
	return g
}

func (q *Queue) fail(g *Group, i int, user string, err error) {
	if q.stop(g); q.room.Closed() {
		return
	}
	g.Code, g.Text, g.Failed = mail.Unavailable, q.refusal(user, err).Text, i
	if _, refused := errors.AsType[*rooms.Refusal](err); refused {
		g.Code = mail.Refused
	}
}

func (q *Queue) stop(g *Group) {
	for _, app := range g.apps {
		q.withdraw(app)
	}
	g.apps, g.waiting = nil, 0
}

// Group returns a group that ScreenGroup has started, or nil.
func (q *Queue) Group(id GroupID) *Group { return q.groups[id] }

// TakeGroup is like Group, and removes the group.
func (q *Queue) TakeGroup(id GroupID) *Group {
	g := q.groups[id]
	delete(q.groups, id)
	return g
}
