package sim

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// creation has clients create rooms, and try to where they may not.
type creation struct{ s *simulation }

func newCreation(s *simulation, _ random) workload { return creation{s} }

// gate is a room that refuses strangers, and tells the backend whether it was given settings.
type gate struct{ Configured bool }

var gateRoutes = []rooms.Route{
	rooms.OnJoin((*gate).Join),
	rooms.OnInput((*gate).Input),
	rooms.OnCommand((*gate).Command),
	rooms.OnConfigure((*gate).Configure),
}

func (g *gate) State() any                                 { return g }
func (*gate) Input(rooms.Room, rooms.Member, []byte) error { return nil }
func (*gate) Leave(rooms.Room, rooms.Member, rooms.Reason) {}

func (g *gate) Command(rooms.Room, []byte) ([]byte, error) { return mustJSON(g.Configured), nil }

func (g *gate) Configure(rooms.Room, []byte) error {
	g.Configured = true
	return nil
}

func (*gate) Join(_ rooms.Room, m rooms.Member, _ []byte) error {
	if strings.HasPrefix(m.User(), "stranger") {
		return rooms.Refuse("not you")
	}
	return nil
}

func (creation) kinds(*process) []rooms.Kind {
	newGate := func() rooms.Handler { return &gate{} }
	return []rooms.Kind{
		{Name: "gate", New: newGate, Routes: gateRoutes, CreatedBy: rooms.Clients, Grace: longGrace},
		{Name: "jgate", New: newGate, Routes: gateRoutes, CreatedBy: rooms.Clients, Grace: longGrace, Durability: rooms.Journal()},
		{Name: "keep", New: newGate, Routes: gateRoutes, CreatedBy: rooms.Backend, EmptyAfter: time.Second},
	}
}

func (w creation) run(ctx context.Context, r random) {
	var wg sync.WaitGroup
	for _, part := range []struct {
		name  string
		kinds []string
		cycle func(random, *player, string) error
	}{
		{"ticket", []string{"gate", "jgate"}, w.useTicket},
		{"squatter", []string{"keep"}, w.squat},
		{"friend", []string{"gate", "jgate"}, w.joinAmongStrangers},
	} {
		p, r := w.s.newPlayer(part.name), r.fork()
		wg.Go(func() {
			for n := 0; r.pause(ctx, time.Second, 8*time.Second); n++ {
				room := fmt.Sprintf("%s/%s-%d", pick(r, part.kinds), part.name, n)
				if err := part.cycle(r, p, room); err != nil {
					w.s.failf(room, "%v", err)
					return
				}
				w.s.count("creations: "+part.name, 1)
			}
		})
	}
	wg.Wait()
	if w.s.realTime { // what follows holds only without delays
		return
	}
	w.s.awaitCalm()
	p := w.s.newPlayer("stranger")
	for _, room := range []string{"gate/refused", "jgate/refused"} {
		err := w.visit(p, playerToken(p.name), room)
		time.Sleep(time.Second)
		if res := w.s.retry(r, http.MethodGet, roomPath(room), "", ""); !hasCode(err, wire.CodeRefused) || res.status != http.StatusNotFound {
			w.s.failf(room, "its first join was answered %v, and then a request for it %s", err, res)
		}
		if err := w.refuseAroundMatch(r, p, room+"-early"); err != nil {
			w.s.failf(room+"-early", "%v", err)
		}
	}
}

// refuseAroundMatch has strangers refused, with a ticket and without one, before and after a friend's match.
func (w creation) refuseAroundMatch(r random, p *player, room string) error {
	friend, err1 := w.issue(r, "friend", room)
	stranger, err2 := w.issue(r, "stranger", room)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	for _, token := range [][]byte{playerToken("stranger"), stranger} {
		err := w.visit(p, token, room)
		time.Sleep(time.Second)
		if res := w.s.retry(r, http.MethodGet, roomPath(room), "", ""); !hasCode(err, wire.CodeRefused) || res.status != http.StatusNotFound {
			return fmt.Errorf("its first join was answered %v, and then a request for it %s", err, res)
		}
	}
	if err := w.visit(p, friend, room); err != nil {
		return fmt.Errorf("join with a ticket after refusals: %w", err)
	}
	if res := w.s.retry(r, http.MethodDelete, roomPath(room), "", ""); !res.ok() {
		return fmt.Errorf("end the match: %s", res)
	}
	refusal := w.visit(p, playerToken("stranger"), room)
	time.Sleep(time.Second)
	if err := w.visit(p, friend, room); !hasCode(refusal, wire.CodeRefused) || !hasCode(err, wire.CodeEnded) {
		return fmt.Errorf("after the match, a stranger was answered %v, and then its ticket %v", refusal, err)
	}
	return nil
}

func (w creation) issue(r random, user, room string) ([]byte, error) {
	var issued struct{ Ticket string }
	res := w.s.retry(r, http.MethodPost, roomPath(room)+"/tickets", "", fmt.Sprintf(`{"user":%q,"valid_for":3600}`, user))
	if !res.ok() || json.Unmarshal([]byte(res.body), &issued) != nil {
		return nil, fmt.Errorf("no ticket: %s", res)
	}
	return []byte(issued.Ticket), nil
}

// useTicket joins a match with a ticket, ends the match, and comes again with the same ticket.
func (w creation) useTicket(r random, p *player, room string) error {
	early := r.oneIn(2) // the ticket creates the room
	if !early {
		if err := w.create(r, room); err != nil {
			return err
		}
	}
	ticket, err := w.issue(r, p.name, room)
	if err != nil {
		return err
	}
	if err := w.visit(p, ticket, room); early && hasCode(err, wire.CodeEnded) {
		return nil // a fault delayed the join until the unused room was deleted, and another cost its mark
	} else if err != nil {
		return fmt.Errorf("join with a new ticket: %w", err)
	}
	if res := w.s.retry(r, http.MethodDelete, roomPath(room), "", ""); !res.ok() && res.status != http.StatusNotFound {
		return fmt.Errorf("end the match: %s", res)
	}
	time.Sleep(r.between(0, 3*time.Second))
	err = w.visit(p, ticket, room)
	if hasCode(err, wire.CodeEnded, wire.CodeRoomClosed, wire.CodeNoRoom) {
		return nil
	}
	// A copy that was cut off admits players until it learns of the end. And a host that hung during the backend's request
	// can create the room again, with its settings: see docs/guides/backend-api.md.
	res := w.s.retry(r, http.MethodPost, commandPath(room), "", "configured")
	if err == nil && (res.status == http.StatusNotFound || res.body == "true") {
		return nil
	}
	return fmt.Errorf("the ticket of an ended match was answered %v, and then a command %s", err, res)
}

// squat joins a room that only the backend may create, before and while the backend does so.
func (w creation) squat(r random, p *player, room string) error {
	if err := w.visit(p, playerToken(p.name), room); !hasCode(err, wire.CodeNoRoom) {
		return fmt.Errorf("a client's join of a missing room was answered: %v", err)
	}
	var wg sync.WaitGroup
	wg.Go(func() { _ = w.visit(p, playerToken(p.name), room) }) // it may come first or second
	time.Sleep(r.between(0, 10*time.Millisecond))
	err := w.create(r, room)
	if wg.Wait(); err != nil {
		return err
	}
	return w.visit(p, playerToken(p.name), room)
}

// joinAmongStrangers joins a new room while others are refused there. Their refusals must not delete it.
func (w creation) joinAmongStrangers(r random, p *player, room string) error {
	var wg sync.WaitGroup
	errs := make([]error, 3)
	for i := range errs {
		after := r.between(0, pick(r, []time.Duration{5 * time.Millisecond, 4 * time.Second}))
		wg.Go(func() {
			time.Sleep(after)
			if err := w.visit(p, playerToken(fmt.Sprint("stranger-", i)), room); !hasCode(err, wire.CodeRefused) {
				errs[i] = fmt.Errorf("a stranger was answered: %v", err)
			}
		})
	}
	time.Sleep(r.between(0, 5*time.Millisecond))
	t, err := p.open(room, nil, nil, nil)
	if wg.Wait(); err != nil {
		return fmt.Errorf("join: %w", err)
	}
	defer t.Close()
	w.s.query(r, room, "configured", new(bool))
	if err := t.over(); err != nil {
		return fmt.Errorf("the membership has ended: %w", err)
	}
	return errors.Join(errs...)
}

func (w creation) create(r random, room string) error {
	kind, name, _ := strings.Cut(room, "/")
	body := fmt.Sprintf(`{"kind":%q,"name":%q,"settings":{}}`, kind, name)
	if res := w.s.retry(r, http.MethodPost, "/api/v1/rooms", "create", body); !res.ok() {
		return fmt.Errorf("the backend's request to create it was answered %s", res)
	}
	return nil
}

// visit joins a room with a token and disconnects. It retries temporary refusals.
func (w creation) visit(p *player, token []byte, room string) error {
	ctx, cancel := context.WithTimeout(context.Background(), retryFor)
	defer cancel()
	c, err := client.Dial(ctx, client.Config{URLs: w.s.gatewayURLs(), Token: token, NetDial: p.dial})
	if err != nil {
		return err
	}
	defer c.Close()
	kind, name, _ := strings.Cut(room, "/")
	for {
		_, err := c.Join(ctx, wire.ModeJoinOrCreate, kind, name, nil)
		w.s.notef("%s joins %s: %v", p.name, room, err)
		if e, ok := errors.AsType[*wire.Error](err); !ok || e.Code/100 != 2 || ctx.Err() != nil {
			return err
		}
		sleep(ctx, 500*time.Millisecond)
	}
}
