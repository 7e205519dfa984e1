package sim

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/ops/guest"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/test/support/oldlead"
	"github.com/limpet-games/limpet/wire"
)

// userRooms has users visit their own rooms, while strangers try every way into the rooms of others.
type userRooms struct {
	s          *simulation
	durability rooms.Durability
}

const (
	homeKind   = "home"
	yardKind   = "yard"
	absentUser = "absent@example.com" // never connects
)

func newUserRooms(s *simulation, r random) workload {
	return &userRooms{s, pick(r, []rooms.Durability{rooms.Checkpoint(time.Second), rooms.Journal()})}
}

// home is a user's room. Each request has the number of a visit, and its response is how many visits the room knows.
type home struct {
	rooms.Base
	s     *simulation `cbor:"-"`
	state struct{ Latest, Visits int }
}

var homeRoutes = []rooms.Route{rooms.OnJoin((*home).Join), rooms.OnRequest((*home).Request), rooms.OnMessage((*home).Receive)}

func (h *home) State() any { return &h.state }

func (h *home) Start(r rooms.Room, _ rooms.Start) {
	if id := homeKind + "/" + r.Name(); id == rooms.UserRoom(homeKind, absentUser) {
		h.s.failf(id, "was started, although its user never came")
	}
}

func (h *home) Join(r rooms.Room, m rooms.Member, _ []byte) error {
	if id := homeKind + "/" + r.Name(); id != rooms.UserRoom(homeKind, m.User()) {
		h.s.failf(id, "admits %q", m.User())
	}
	return nil
}

func (h *home) Request(_ rooms.Room, _ rooms.Member, data []byte) ([]byte, error) {
	n, err := strconv.Atoi(string(data))
	if n > h.state.Latest {
		h.state.Latest = n
		h.state.Visits++
	}
	return mustJSON(h.state.Visits), err
}

func (*home) Receive(rooms.Room, string, []byte) ([]byte, error) { return nil, nil }

// yard leads a member to the room of the user that its input names. For a command, it sends that room a message.
type yard struct {
	rooms.Base
	s     *simulation `cbor:"-"`
	state struct{ Sent int }
}

var yardRoutes = []rooms.Route{rooms.OnInput((*yard).Input), rooms.OnReply((*yard).Reply), rooms.OnCommand((*yard).Command)}

func (y *yard) State() any { return &y.state }

func (y *yard) Input(r rooms.Room, m rooms.Member, user []byte) error {
	if _, err := oldlead.Start(r, rooms.To{Kind: homeKind, Name: homeOf(string(user)).Name()}, m); err != nil {
		y.s.failf(yardKind, "%v", err)
	}
	return nil
}

func (y *yard) Command(r rooms.Room, user []byte) ([]byte, error) {
	y.state.Sent++
	return nil, rooms.Send(r, string(homeOf(string(user))), []byte("hello"))
}

func (y *yard) Reply(_ rooms.Room, to string, _ []byte, _ []byte, err error) {
	if !errors.Is(err, rooms.ErrNoRoom) {
		y.s.failf(to, "a message to this missing room had the outcome %v", err)
	}
}

func homeOf(user string) wire.RoomID { return wire.RoomID(rooms.UserRoom(homeKind, user)) }

func (w *userRooms) kinds(*process) []rooms.Kind {
	return []rooms.Kind{
		{Name: homeKind, New: func() rooms.Handler { return &home{s: w.s} }, Routes: homeRoutes, PerUser: true, Durability: w.durability,
			Grace: longGrace, EmptyAfter: time.Second, MaxMembers: 1000},
		{Name: yardKind, New: func() rooms.Handler { return &yard{s: w.s} }, Routes: yardRoutes, Grace: longGrace, MaxMembers: 1000},
	}
}

func (w *userRooms) run(ctx context.Context, r random) {
	secret := strings.Repeat("5e", 16) // of a guest
	owner := pick(r, []string{"ann", "ann@example.com", "Zoë / 1", "a~b", strings.Repeat("long", 30), guest.ID(secret)})
	var wg sync.WaitGroup
	p, own := w.s.newPlayer(owner), r.fork()
	if owner == guest.ID(secret) {
		p.guest = secret
	}
	wg.Go(func() {
		for visit := 1; own.pause(ctx, 0, 10*time.Second); visit++ {
			if err := w.visit(own, p, visit); err != nil {
				w.s.failf(string(homeOf(owner)), "visit %d: %v", visit, err)
				return
			}
			w.s.count("visits to own rooms", 1)
		}
	})
	stranger := w.s.newPlayer("intruder")
	for ok := w.s.create(r, yardKind+"/post"); ok && r.pause(ctx, 0, 10*time.Second); {
		if err := w.intrude(r, stranger, pick(r, []string{owner, absentUser})); err != nil {
			w.s.failf(stranger.name, "%v", err)
			break
		}
		w.s.count("intrusions", 1)
	}
	wg.Wait()
}

// visit enters the user's room, and checks that it has all previous visits.
func (w *userRooms) visit(r random, p *player, visit int) error {
	own := homeOf(p.name)
	way := pick(r, []string{homeKind, homeKind, string(own), yardKind + "/gate"})
	t, err := p.open(way, nil, nil, nil)
	if err != nil {
		return fmt.Errorf("join %s: %w", way, err)
	}
	defer t.Close()
	ctx, cancel := context.WithTimeout(context.Background(), retryFor)
	defer cancel()
	if t.room.Kind() == yardKind {
		if err := leadHome(t, p.name); err != nil {
			return err
		}
	}
	if t.room.ID() != own {
		return fmt.Errorf("%s leads to %s", way, t.room.ID())
	}
	visits, err := countVisit(ctx, t.room, visit)
	if err == nil && visits < visit && w.durability != rooms.Journal() {
		// In a partition, a superseded instance may respond. A durable input shows that this one is current.
		if err = t.room.Settle(ctx); err == nil {
			visits, err = countVisit(ctx, t.room, visit)
		}
	}
	if err != nil || visits != visit {
		return fmt.Errorf("the room knows %d visits: %v", visits, err)
	}
	return leaveDurably(ctx, t.room)
}

// countVisit reports a visit to a user's room, and returns how many it knows.
func countVisit(ctx context.Context, r *client.Room, visit int) (int, error) {
	for {
		visits, err := r.Request(ctx, mustJSON(visit))
		if err == nil {
			return strconv.Atoi(string(visits))
		}
		if !hasCode(err, wire.CodeAnswerLost) {
			return 0, err
		}
	}
}

// leaveDurably leaves a room once the member's inputs are durable.
func leaveDurably(ctx context.Context, r *client.Room) error {
	if err := r.Settle(ctx); err != nil {
		return fmt.Errorf("its inputs do not become durable: %w", err)
	}
	_ = r.Leave(ctx) // otherwise the grace period ends the membership
	return nil
}

// leadHome asks the yard for a transfer to a user's room, and waits until the tab is there or its membership has ended.
func leadHome(t *tab, user string) error {
	if _, err := t.room.Send([]byte(user)); err != nil {
		return err
	}
	if !eventually(retryFor, func() bool { return t.over() != nil || t.room.Kind() == homeKind }) {
		return errors.New("the transfer does not end")
	}
	return t.over()
}

// intrude tries one way into a user's room.
func (w *userRooms) intrude(r random, p *player, user string) error {
	switch r.IntN(3) {
	case 0:
		t, err := p.open(string(homeOf(user)), nil, nil, nil)
		if err == nil {
			t.Close()
		}
		if !hasCode(err, wire.CodeUnauthorized) {
			return fmt.Errorf("its join of %s was answered %v", homeOf(user), err)
		}
	case 1:
		t, err := p.open(yardKind+"/gate", nil, nil, nil)
		if err != nil {
			return fmt.Errorf("join the yard: %w", err)
		}
		defer t.Close()
		if err := leadHome(t, user); !hasCode(err, wire.CodeKicked) {
			return fmt.Errorf("its transfer to %s ended with %v", homeOf(user), err)
		}
	default:
		w.s.call(r, http.MethodPost, commandPath(yardKind+"/post"), "", absentUser)
	}
	return nil
}
