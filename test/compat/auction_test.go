package compat

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// auction sells one thing after the other to whoever bids most before the hammer falls.
type auction struct {
	state    lots
	watchers int // connected members
	left     time.Duration
}

type lots struct {
	Lot    int
	Bid    int
	Bidder rooms.MemberID
	Won    map[rooms.MemberID]int `json:"won"`
}

type lotsBefore struct{ Lot, Bid int }

const round = 10 * time.Second

var (
	_ rooms.Handler    = (*auction)(nil)
	_ rooms.Starter    = (*auction)(nil)
	_ rooms.Ticker     = (*auction)(nil)
	_ rooms.Syncer     = (*auction)(nil)
	_ rooms.Dropper    = (*auction)(nil)
	_ rooms.Timed      = (*auction)(nil)
	_ rooms.Stateful   = (*auction)(nil)
	_ rooms.Upgrader   = (*auction)(nil)
	_ rooms.Downgrader = (*auction)(nil)
	_ rooms.Stopper    = (*auction)(nil)
	_ rooms.Drainer    = (*auction)(nil)
	_ rooms.Measured   = (*auction)(nil)
)

func auctions() rooms.Kind {
	return rooms.Kind{
		Name:           "auction",
		New:            func() rooms.Handler { return &auction{state: lots{Won: map[rooms.MemberID]int{}}} },
		TickRate:       5,
		MaxMembers:     3,
		Durability:     rooms.Journal().Degrading(),
		StateVersion:   2,
		Placement:      rooms.ByLabels("region"),
		Grace:          time.Minute,
		EmptyAfter:     time.Minute,
		ResumeMessages: 100,
		ResumeBytes:    64 << 10,
		Mailbox:        1000,
	}
}

func (a *auction) Start(r rooms.Room, why rooms.Start) {
	r.Log().Info("auction opens", slog.Int("lot", a.state.Lot), slog.Duration("age", why.Age))
	if why.Why == rooms.Created {
		r.SetLabels(map[string]string{"lot": "1", rooms.PoolLabel: r.Labels()[rooms.PoolLabel]})
		a.state.Lot = 1
	}
}

func (a *auction) Join(r rooms.Room, m rooms.Member, data []byte) error {
	if string(data) == "late" {
		return rooms.Refuse("come earlier")
	}
	var claims struct{ Banned bool }
	if m.Claims() != nil && json.Unmarshal(m.Claims(), &claims) == nil && claims.Banned {
		return &rooms.Refusal{Text: "not you"}
	}
	a.watchers++
	r.AllBut(m).Send(fmt.Appendf(nil, "%s%s came", m.User(), m.Seat()))
	return nil
}

func (a *auction) Input(r rooms.Room, m rooms.Member, data []byte) {
	var bid int
	if _, err := fmt.Sscan(string(data), &bid); err != nil {
		r.Kick(m, "bids are numbers")
		return
	}
	if bid <= a.state.Bid {
		m.Ephemeral([]byte("too low"))
		return
	}
	a.state.Bid, a.state.Bidder = bid, m.ID()
	r.SetTimer("hammer", round)
	r.Durable(func() { r.Only(m).Send([]byte("bid stands")) })
}

func (a *auction) Leave(r rooms.Room, m rooms.Member, why rooms.Reason) {
	if why == rooms.Left || why == rooms.Kicked {
		r.All().Send([]byte(m.User() + " left"))
	}
}

func (a *auction) Tick(r rooms.Room, dt time.Duration) {
	a.left += dt
	r.All().Latest(1, fmt.Appendf(nil, "lot %d: %d", a.state.Lot, a.state.Bid))
}

func (a *auction) Timer(r rooms.Room, name string) {
	if winner := r.Member(a.state.Bidder); winner != nil {
		a.state.Won[winner.ID()]++
		r.All().Send([]byte("sold to " + winner.User()))
	}
	a.state.Lot, a.state.Bid, a.state.Bidder = a.state.Lot+1, 0, 0
	if a.state.Lot > 2 {
		r.StopTimer(name)
		r.Close("all is sold")
	}
}

func (a *auction) Sync(_ rooms.Room, m rooms.Member)    { m.Send(fmt.Appendf(nil, "lot %d", a.state.Lot)) }
func (a *auction) Dropped(r rooms.Room, _ rooms.Member) { a.watchers--; r.SetLocked(a.watchers == 0) }
func (a *auction) Back(r rooms.Room, _ rooms.Member)    { a.watchers++; r.SetLocked(false) }
func (a *auction) Stop(r rooms.Room)                    { r.Log().Info("auction stops", "members", r.Len()) }
func (a *auction) State() any                           { return &a.state }

func (a *auction) Upgrade(from uint32, decode func(any) error) error {
	if from != 1 {
		return errors.New("unknown state")
	}
	var old lotsBefore
	err := decode(&old)
	a.state.Lot, a.state.Bid = old.Lot, old.Bid
	return err
}

func (a *auction) Downgrade(uint32) (any, error) { return lotsBefore{a.state.Lot, a.state.Bid}, nil }

func (a *auction) Drain(_ rooms.Room, left time.Duration) bool {
	return a.state.Bid == 0 || left < time.Second
}

func (a *auction) Measure(_ rooms.Room, set func(string, float64)) { set("bid", float64(a.state.Bid)) }

func TestAuction(t *testing.T) {
	rt := roomtest.New(t, auctions())
	ann, bob := rt.Join("ann", nil), rt.Join("bob", map[string]int{"paddle": 7})
	if _, err := rt.TryJoin("cid", "late"); err == nil || !strings.Contains(err.Error(), "come earlier") {
		t.Errorf("late: %v", err)
	}
	if _, err := rt.TryJoinWith("dan", nil, map[string]bool{"banned": true}); err == nil {
		t.Error("banned member came in")
	}
	if m := ann.Next(); m.String() != "lot 1" || m.Class != roomtest.Reliable {
		t.Errorf("ann got %v", m)
	}
	bob.Input("12")
	rt.Crash()
	if got := rt.Numbers()["bid"]; got != 12 || rt.Len() != 2 {
		t.Errorf("a bid of %v and %d members after a crash", got, rt.Len())
	}
	ann.Drop()
	rt.Advance(round + time.Second)
	ann.Back()
	rt.Restart()
	if won := rt.Handler().(*auction).state.Won[bob.ID()]; won != 1 {
		t.Errorf("bob won %d lots", won)
	}
	bob.Messages()
	bob.Input("nonsense")
	if code, reason := bob.Ended(); code != "kicked" || reason != "bids are numbers" {
		t.Errorf("bob: %s, %s", code, reason)
	}
	ann.Input("1")
	rt.Advance(round + time.Second)
	if reason, closed := rt.Closed(); !closed || reason != "all is sold" {
		t.Errorf("closed %v: %s", closed, reason)
	}
}
