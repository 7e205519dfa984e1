package sim

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/base/clientversion"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/test/support/oldlead"
	"github.com/limpet-games/limpet/wire"
)

// parlorSettings are what a player creates a parlor with.
type parlorSettings struct {
	Call  string // identifies the call of Create
	Seats int
	Words string
	Ban   string // a user whom it refuses
}

// parlor is a room that a player creates. Any input takes all members and spectators to a rematch.
type parlor struct {
	rooms.Base
	w     *lobbies `cbor:"-"`
	state struct {
		Settings parlorSettings
		Joined   []string
	}
}

func (g *parlor) State() any { return &g.state }

func (g *parlor) create(r rooms.Room, s parlorSettings) error {
	if first, _ := g.w.created.LoadOrStore(s.Call, r.Name()); first != r.Name() {
		g.w.s.failf(r.Name(), "%s has already created %s", s.Call, first)
	}
	if s.Words == "panic" {
		panic("bad words")
	}
	r.SetPrivate(false)
	return g.configure(r, s)
}

func (g *parlor) configure(r rooms.Room, s parlorSettings) error {
	g.state.Settings = s
	return rooms.SetMaxMembers(r, s.Seats)
}

func (g *parlor) Join(r rooms.Room, m rooms.Member, _ []byte) error {
	s := g.state.Settings
	if g.w.kind.CreatedBy == rooms.Backend && rooms.MaxMembers(r) != s.Seats {
		g.w.s.failf(r.Name(), "has %d seats, but its settings from %q say %d", rooms.MaxMembers(r), s.Call, s.Seats)
	}
	if m.User() == s.Ban || m.User() == "pest" {
		return rooms.Refuse("not here")
	}
	for other := range r.Members {
		if other.ID() != m.ID() && other.User() == "founder" && m.User() == "founder" {
			g.w.s.failf(r.Name(), "its creator has two seats")
		}
	}
	g.state.Joined = append(g.state.Joined, m.User())
	return nil
}

func (g *parlor) Input(r rooms.Room, _ rooms.Member, how []byte) error {
	s := g.state.Settings
	to := rooms.To{Kind: r.Kind(), Configure: parlorSettings{Call: s.Call, Seats: s.Seats}, Spectators: true}
	var all []rooms.Member
	for m := range r.Members {
		all = append(all, m)
	}
	var err error
	if string(how) == "lead" {
		_, err = oldlead.Start(r, to, all...)
	} else {
		err = rooms.Transfer(r, to, all...)
	}
	if err != nil {
		g.w.s.failf(r.Name(), "rematch: %v", err)
	}
	r.Close("rematch")
	return nil
}

func (g *parlor) Command(r rooms.Room, _ []byte) ([]byte, error) {
	return fmt.Appendf(nil, `"%d seats, %d bytes, %v, %v"`, rooms.MaxMembers(r), len(g.state.Settings.Words), g.state.Joined, r.Labels()), nil
}

// lobbies has a player create rooms with settings, and play rematches before a spectator.
type lobbies struct {
	s       *simulation
	kind    rooms.Kind
	created sync.Map // the name of the room, by parlorSettings.Call
}

func newLobbies(s *simulation, r random) workload {
	w := &lobbies{s: s}
	w.kind = rooms.Kind{
		Name: "parlor", New: func() rooms.Handler { return &parlor{w: w} }, CreatedBy: rooms.Backend, MaxMembers: 24,
		Routes:        []rooms.Route{rooms.OnCreate((*parlor).create), rooms.OnConfigure((*parlor).configure), rooms.OnJoin((*parlor).Join), rooms.OnCommand((*parlor).Command), rooms.OnInput((*parlor).Input)},
		MaxSpectators: 10, SpectatorDelay: pick(r, []time.Duration{0, 2 * time.Second}), Grace: longGrace,
		Durability: pick(r, []rooms.Durability{rooms.Checkpoint(5 * time.Second), rooms.Journal()}),
	}
	return w
}

func (w *lobbies) kinds(*process) []rooms.Kind { return []rooms.Kind{w.kind} }

func (w *lobbies) run(ctx context.Context, r random) {
	founder, fan := w.s.newPlayer("founder"), w.s.newPlayer("onlooker")
	for n := 0; r.pause(ctx, time.Second, 6*time.Second) && !w.s.failed(); n++ {
		s := parlorSettings{Call: fmt.Sprint("call ", n), Seats: 1 + n%8, Words: strings.Repeat("w", pick(r, []int{0, 40_000}))}
		t, err := w.create(founder, "", s, r.between(0, 40*time.Millisecond))
		if err != nil { // faults may fail a creation
			continue
		}
		w.s.count("lobbies", 1)
		room := string(t.room.ID())
		if err := w.rematch(r, t, fan, s); err != nil {
			w.s.failf(room, "%v", err)
		}
		t.Close()
	}
	if !w.s.realTime { // what follows holds only without delays
		w.s.awaitCalm()
		w.checkRefusals(r, founder)
	}
}

// create creates a parlor. Unless cut is 0, the connection breaks after that time if there is no response yet.
func (w *lobbies) create(p *player, name string, s parlorSettings, cut time.Duration) (*tab, error) {
	ctx, cancel := context.WithTimeout(context.Background(), retryFor)
	defer cancel()
	var line atomic.Pointer[net.Conn]
	c, err := client.Dial(ctx, client.Config{
		URLs: w.s.gatewayURLs(), Token: playerToken(p.name), Version: clientversion.Tool,
		OnEvent: func(r *client.Room, e client.Event) { w.s.noteEvent(p.name, string(r.ID()), e) },
		NetDial: func(ctx context.Context, network, addr string) (net.Conn, error) {
			conn, err := p.dial(ctx, network, addr)
			if err == nil {
				line.Store(&conn)
			}
			return conn, err
		},
	})
	if err != nil {
		return nil, err
	}
	if cut > 0 {
		defer time.AfterFunc(cut, func() { _ = (*line.Load()).Close() }).Stop() // a fault may have closed it
	}
	room, err := c.Create(ctx, w.kind.Name, name, mustJSON(s), nil)
	if err != nil {
		w.s.notef("%s of %s fails: %v", s.Call, p.name, err)
		c.Close()
		return nil, err
	}
	return &tab{c, room}, nil
}

// rematch checks a new parlor's settings, and that a spectator follows its creator to the next room.
func (w *lobbies) rematch(r random, t *tab, fan *player, s parlorSettings) error {
	first := t.room.ID()
	watching, err := fan.openAs(wire.ModeSpectate, string(first), nil, nil, nil)
	if err != nil {
		return fmt.Errorf("spectate: %w", err)
	}
	defer watching.Close()
	time.Sleep(r.between(0, 6*time.Second))
	var has string
	if want := fmt.Sprintf("%d seats, %d bytes", s.Seats, len(s.Words)); w.s.query(r, string(first), "describe", &has) && !strings.HasPrefix(has, want) {
		return fmt.Errorf("has %s, want %s", has, want)
	}
	if _, err := t.room.Send([]byte(pick(r, []string{"lead", "transfer"}))); err != nil {
		return fmt.Errorf("its creator is no member: %w", t.over())
	}
	followed := func() bool {
		return t.room.ID() != first && watching.room.ID() == t.room.ID() && watching.room.Status().Connected
	}
	if !eventually(retryFor, func() bool { return followed() || t.over() != nil }) { // a transfer may fail
		return errors.Join(fmt.Errorf("its creator is in %s, and its spectator in %s", t.room.ID(), watching.room.ID()), watching.over())
	}
	if t.over() == nil {
		w.s.count("followed rematches", 1)
	}
	return nil
}

// checkRefusals checks that a refused creation leaves no room.
func (w *lobbies) checkRefusals(r random, founder *player) {
	for _, s := range []parlorSettings{{Call: "too large", Seats: 25}, {Call: "banned", Seats: 2, Ban: founder.name}} {
		t, err := w.create(founder, "", s, 0)
		if err == nil {
			t.Close()
		}
		time.Sleep(time.Second)
		name, started := w.created.Load(s.Call)
		if !started { // another workload may be filling or deploying the cluster
			continue
		}
		room := fmt.Sprint("parlor/", name)
		if res := w.s.retry(r, http.MethodGet, roomPath(room), "", ""); err == nil || hasCode(err, wire.CodeRefused) && res.status != http.StatusNotFound {
			w.s.failf(room, "its creation was answered %v, and then a request for it %s", err, res)
		}
		w.s.count("refused lobbies", 1)
	}
}
