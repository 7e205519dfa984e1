package sim

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// nook is a room whose seats belong to users, each of whom has a secret.
type nook struct {
	rooms.Base
	w     *absences `cbor:"-"`
	state nookState
}

type nookState struct {
	Hands rooms.Own[string]
	Moves map[string]int // by user
}

// The command that seats a user, and a player's request.
type (
	SeatGuest struct{ User string }
	MakeMove  struct{}
)

func handOf(user string) string { return "hand of " + user + "." }

func (g *nook) State() any         { return &g.state }
func (g *nook) Shared() rooms.View { return &g.state }

func (g *nook) Start(rooms.Room, rooms.Start) { g.w.starts.Add(1) }

func (g *nook) seat(r rooms.Room, in SeatGuest) (rooms.MemberID, error) {
	m, err := rooms.SeatUser(r, in.User)
	if err != nil {
		return 0, err
	}
	return m.ID(), g.join(r, m, struct{}{})
}

func (g *nook) join(r rooms.Room, m rooms.Member, _ struct{}) error {
	for other := range r.Members {
		if other != m && other.User() == m.User() {
			g.w.s.failf(m.User(), "has two seats in %s", r.Name())
		}
	}
	g.state.Hands[m.ID()] = handOf(m.User())
	r.SetLocked(r.Len() == nookSeats)
	return nil
}

func (g *nook) Leave(_ rooms.Room, m rooms.Member, why rooms.Reason) {
	if why == rooms.GraceOver {
		g.w.s.failf(m.User(), "has lost her seat by being away")
	}
	delete(g.state.Hands, m.ID())
}

func (g *nook) move(_ rooms.Room, m rooms.Member, _ MakeMove) (int, error) {
	g.state.Moves[m.User()]++
	return g.state.Moves[m.User()], nil
}

func (g *nook) audit(r rooms.Room, _ Audit) (users []string, _ error) {
	for m := range r.Members {
		users = append(users, m.User())
	}
	return users, nil
}

const (
	nookRoom  = "nook/p1"
	nookSeats = 3
)

// absences has users come and go in a locked room that unloads between their visits. One has been seated by the game.
type absences struct {
	s      *simulation
	kind   rooms.Kind
	starts atomic.Int32 // of the room
}

func newAbsences(s *simulation, r random) workload {
	w := &absences{s: s}
	w.kind = rooms.Kind{
		Name: "nook", UserSeats: true, MaxMembers: nookSeats, Grace: 5 * time.Second, EmptyAfter: time.Second,
		Durability: pick(r, []rooms.Durability{rooms.Checkpoint(time.Second), rooms.Journal()}),
		New: func() rooms.Handler {
			return &nook{w: w, state: nookState{Hands: rooms.Own[string]{}, Moves: map[string]int{}}}
		},
		Routes: []rooms.Route{
			rooms.OnCommand((*nook).seat), rooms.OnCommand((*nook).audit), rooms.OnJoin((*nook).join), rooms.OnRequest((*nook).move),
		},
	}
	return w
}

func (w *absences) kinds(*process) []rooms.Kind { return []rooms.Kind{w.kind} }

func (w *absences) run(ctx context.Context, r random) {
	users := []string{"invited", "walker", "rambler"}
	var invited wire.MemberID
	if !w.s.createBy(r, nookRoom, 1) || !w.s.query(r, nookRoom, `{"type":"SeatGuest","User":"invited"}`, &invited) {
		return
	}
	var wg sync.WaitGroup
	for i, user := range users {
		v, r := &absentee{w: w, player: w.s.newPlayer(user), others: slices.Delete(slices.Clone(users), i, i+1)}, r.fork()
		if i == 0 {
			v.member = invited
		}
		wg.Go(func() {
			defer v.close()
			for first := true; first || r.pause(ctx, 0, pick(r, []time.Duration{time.Second, 20 * time.Second})); first = false {
				if err := v.visit(r); err != nil {
					w.s.failf(user, "%v", err)
					return
				}
			}
		})
	}
	wg.Wait()
	w.verifySleep()
	w.verifyDeletion(r, users)
}

// verifySleep checks that nothing keeps starting the room once its users are away. A crash may have left a reminder.
func (w *absences) verifySleep() {
	w.s.awaitCalm()
	time.Sleep(30 * time.Second)
	before := w.starts.Load()
	time.Sleep(45 * time.Second)
	if n := w.starts.Load() - before; n > 1 {
		w.s.failf(nookRoom, "has started %d times while its users were away", n)
	}
}

// verifyDeletion deletes a user while her room is only in the store.
func (w *absences) verifyDeletion(r random, users []string) {
	if res := w.s.retry(r, http.MethodDelete, "/api/v1/users/"+users[1], "", ""); !res.ok() {
		w.s.failf(users[1], "the deletion was answered %s", res)
	}
	var seated []string
	isFreed := func() bool {
		return !w.s.query(r, nookRoom, `{"type":"Audit"}`, &seated) || !slices.Contains(seated, users[1])
	}
	if !eventually(retryFor, isFreed) || len(seated) != len(users)-1 {
		w.s.failf(nookRoom, "seats %v after the deletion of %s", seated, users[1])
	}
}

// absentee is a user of a nook.
type absentee struct {
	w      *absences
	player *player
	others []string

	member      wire.MemberID // 0 until the room has confirmed it
	least, most int           // moves: those that were confirmed, and those that were sent
	tab         *tab          // the last one, if it is open
	steppedAway bool          // from that tab
}

func (v *absentee) close() {
	if v.tab != nil {
		v.tab.Close()
		v.tab = nil
	}
}

// visit returns to the seat, makes a move, and then steps away, closes the tab or leaves it open.
func (v *absentee) visit(r random) error {
	ctx, cancel := context.WithTimeout(context.Background(), retryFor)
	defer cancel()
	if err := v.enter(ctx, r); err != nil {
		return fmt.Errorf("return to her seat: %w", err)
	}
	room := v.tab.room
	v.most++
	answer, err := room.Request(ctx, []byte(`{"type":"MakeMove"}`))
	if hasCode(err, wire.CodeReplaced) && !v.w.s.delayFaults.noneSince(time.Now().Add(-retryFor)) {
		v.close() // a superseded instance of the room has granted the join
		return nil
	}
	var moves int
	if _, scanErr := fmt.Sscan(string(answer), &moves); err != nil || scanErr != nil || moves <= v.least || moves > v.most {
		return fmt.Errorf("move %d to %d was answered %q, %w", v.least+1, v.most, answer, errors.Join(err, scanErr))
	}
	v.least, v.most = moves, moves
	id := room.Status().Member
	if v.member != 0 && id != v.member {
		return fmt.Errorf("was member %d, and is now %d", v.member, id)
	}
	v.member = id
	var seen nookState
	if err := room.Await(ctx, &seen, func() bool { return true }); err != nil || len(seen.Hands) != 1 || seen.Hands[rooms.MemberID(id)] != handOf(v.player.name) {
		return fmt.Errorf("sees the hands %v: %w", seen.Hands, err)
	}
	v.w.s.count("returns to seats", 1)
	switch r.IntN(4) {
	case 0:
		v.close()
	case 1: // the next tab replaces this one
	default:
		v.steppedAway = true
		return room.StepAway(ctx)
	}
	return nil
}

// enter joins with the client that has stepped away, or from a new tab.
func (v *absentee) enter(ctx context.Context, r random) (err error) {
	old, again := v.tab, v.tab != nil && v.steppedAway && r.oneIn(2)
	v.steppedAway = false
	for again && ctx.Err() == nil {
		var room *client.Room
		if room, err = old.Join(ctx, wire.ModeJoin, "nook", "p1", nil); err == nil {
			old.room = room
			return nil
		}
		if !mayRepeatAfter(err) {
			return err
		}
		sleep(ctx, 500*time.Millisecond)
	}
	tap := &wiretap{received: func(msg []byte) {
		for _, other := range v.others {
			if bytes.Contains(msg, []byte(handOf(other))) {
				v.w.s.failf(v.player.name, "has received the hand of %s", other)
			}
		}
	}}
	if old != nil {
		defer old.Close()
	}
	v.tab, err = v.player.openAs(wire.ModeJoin, nookRoom, nil, tap, nil)
	if err == nil && old != nil && !eventually(retryFor, func() bool { return old.over() != nil || v.tab.over() != nil }) {
		return errors.New("two tabs hold one seat")
	}
	return err
}
