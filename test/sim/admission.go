package sim

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/test/support/oldlead"
	"github.com/limpet-games/limpet/wire"
)

// admission has players enter two clubs, whose Admit waits for as long as the join data says, and then looks up the
// player's card in another room.
type admission struct {
	s     *simulation
	cards rooms.Durability

	mu     sync.Mutex
	joined map[string]bool // users for whom Join was called; guarded by mu
}

const (
	cardRoom     = "cards/all"
	bannedPatron = "patron-banned"
)

var clubs = []string{"club/a", "jclub/a"}

func newAdmission(s *simulation, r random) workload {
	return &admission{s: s, joined: map[string]bool{}, cards: pick(r, []rooms.Durability{rooms.Checkpoint(time.Second), rooms.Journal()})}
}

// cardIndex replies to a user's name with that user's card.
type cardIndex struct {
	rooms.Base
	state struct{ Lookups int }
}

func (c *cardIndex) State() any { return &c.state }

func (c *cardIndex) Receive(_ rooms.Room, from string, data []byte) ([]byte, error) {
	if c.state.Lookups++; string(data) == bannedPatron {
		return nil, rooms.Refuse("banned")
	}
	return mustJSON(cardOf(string(data), from)), nil
}

func cardOf(user, club string) string { return "card of " + user + " for " + club }

func admitPatron(ctx context.Context, a rooms.Applicant) ([]byte, error) {
	wait, _, _ := strings.Cut(string(a.Data), " ")
	d, err := time.ParseDuration(wait)
	if err != nil {
		return nil, rooms.Refuse(err.Error())
	}
	if sleep(ctx, d); ctx.Err() != nil {
		return nil, ctx.Err()
	}
	var card string
	if err := a.Lookup(ctx, cardRoom, []byte(a.User), &card); err != nil {
		return nil, err
	}
	return fmt.Appendf(nil, "%s, %s, %s", card, a.Data, a.From), nil
}

// club keeps the result of Admit, and responds with it to a request. An input leads its sender to the other club.
type club struct {
	w     *admission `cbor:"-"`
	state struct{ Results map[rooms.MemberID]string }
}

func (c *club) State() any { return &c.state }

func (c *club) JoinAdmitted(r rooms.Room, m rooms.Member, data, admitted []byte) error {
	id, got := r.Kind()+"/"+r.Name(), string(admitted)
	if want := fmt.Sprintf("%s, %s, %s", cardOf(m.User(), id), data, rooms.LedFrom(m)); got != want || m.User() == bannedPatron {
		c.w.s.failf(id, "Join of %s has the result %q, want %q", m.User(), got, want)
	}
	c.w.mu.Lock()
	defer c.w.mu.Unlock()
	c.w.joined[m.User()] = true
	c.state.Results[m.ID()] = got
	return nil
}

func (c *club) Leave(_ rooms.Room, m rooms.Member, _ rooms.Reason) { delete(c.state.Results, m.ID()) }

func (c *club) Request(_ rooms.Room, m rooms.Member, _ []byte) ([]byte, error) {
	return []byte(c.state.Results[m.ID()]), nil
}

func (c *club) Input(r rooms.Room, m rooms.Member, data []byte) error {
	to := rooms.To{Kind: "club", Name: "a", Join: func(rooms.Member) any { return data }}
	if r.Kind() == "club" {
		to.Kind = "jclub"
	}
	if _, err := oldlead.Start(r, to, m); err != nil {
		c.w.s.failf(m.User(), "%v", err)
	}
	return nil
}

func (w *admission) kinds(*process) []rooms.Kind {
	k := rooms.Kind{Name: "club", Durability: rooms.Checkpoint(3 * time.Second), Grace: longGrace, EmptyAfter: time.Second, MaxMembers: 1000}
	k.Routes = []rooms.Route{rooms.OnAdmit(admitPatron, (*club).JoinAdmitted), rooms.OnInput((*club).Input), rooms.OnRequest((*club).Request)}
	k.New = func() rooms.Handler {
		c := &club{w: w}
		c.state.Results = map[rooms.MemberID]string{}
		return c
	}
	journaled := k
	journaled.Name, journaled.Durability = "jclub", rooms.Journal()
	return []rooms.Kind{k, journaled,
		{Name: "cards", New: func() rooms.Handler { return &cardIndex{} }, Routes: []rooms.Route{rooms.OnMessage((*cardIndex).Receive)}, Durability: w.cards, EmptyAfter: 500 * time.Millisecond}}
}

func (w *admission) run(ctx context.Context, r random) {
	if !w.s.create(r, cardRoom) {
		return
	}
	var wg sync.WaitGroup
	for _, name := range []string{"patron-1", "patron-2", bannedPatron} {
		p, r := w.s.newPlayer(name), r.fork()
		wg.Go(func() {
			for n := 0; r.pause(ctx, 0, 10*time.Second); n++ {
				if err := w.visit(r, p, n); err != nil {
					w.s.failf(p.name, "visit %d: %v", n, err)
					return
				}
				w.s.count("admissions", 1)
			}
		})
	}
	wg.Wait()
	if w.s.realTime {
		return
	}
	w.s.awaitCalm()
	time.Sleep(calmFor)
	if room := pick(r, clubs); !w.s.failed() {
		if err := w.overtake(room); err != nil {
			w.s.failf(room, "without a fault: %v", err)
		}
	}
}

// visit joins a club, and may continue to the other. No fault may end the membership.
func (w *admission) visit(r random, p *player, n int) error {
	data := func() []byte {
		return fmt.Appendf(nil, "%v visit-%d", r.between(0, pick(r, []time.Duration{0, time.Second, 3 * time.Second})), n)
	}
	sent := data()
	t, err := p.open(pick(r, clubs), sent, nil, nil)
	if err == nil {
		defer t.Close()
	}
	if p.name == bannedPatron {
		if e, ok := errors.AsType[*wire.Error](err); !ok || e.Code != wire.CodeRefused || e.Text != "banned" {
			return fmt.Errorf("its join was answered %v", err)
		}
		return nil
	} else if err != nil {
		return fmt.Errorf("join: %w", err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), retryFor)
	defer cancel()
	var from wire.RoomID
	if time.Sleep(r.between(0, 4*time.Second)); r.oneIn(2) {
		from, sent = t.room.ID(), data()
		if _, err := t.room.Send(sent); err != nil {
			return fmt.Errorf("ask for a transfer: %w", err)
		}
		eventually(retryFor, func() bool { return t.over() != nil || t.room.ID() != from })
	}
	for {
		got, err := t.room.Request(ctx, nil)
		if hasCode(err, wire.CodeAnswerLost) {
			continue
		}
		if want := fmt.Sprintf("%s, %s, %s", cardOf(p.name, string(t.room.ID())), sent, from); err != nil || string(got) != want {
			return fmt.Errorf("%s has the result %q, want %q: %v", t.room.ID(), got, want, err)
		}
		return leaveDurably(ctx, t.room)
	}
}

// overtake has a player join while one waits for an Admit that hangs, and another gives up.
func (w *admission) overtake(room string) error {
	join := func(user, data string, patience time.Duration) error {
		p := w.s.newPlayer(user)
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		defer cancel()
		c, err := client.Dial(ctx, client.Config{URLs: w.s.gatewayURLs(), Token: playerToken(user), NetDial: p.dial})
		if err != nil {
			return err
		}
		defer c.Close()
		_, err = c.Join(ctx, wire.ModeJoinOrCreate, wire.RoomID(room).Kind(), wire.RoomID(room).Name(), []byte(data))
		return err
	}
	var hung, impatient error
	var wg sync.WaitGroup
	wg.Go(func() { hung = join("patron-hung", "1h", time.Minute) })
	wg.Go(func() { impatient = join("patron-impatient", "3s", time.Second) })
	time.Sleep(500 * time.Millisecond)
	quick := join("patron-quick", "0s", 2*time.Second)
	wg.Wait()
	w.mu.Lock()
	defer w.mu.Unlock()
	if quick != nil || !hasCode(hung, wire.CodeUnavailable) || impatient == nil || w.joined["patron-hung"] || w.joined["patron-impatient"] {
		return fmt.Errorf("the quick join: %v; the hung one: %v; the impatient one: %v; joined: %v", quick, hung, impatient, w.joined)
	}
	return nil
}
