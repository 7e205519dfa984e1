package sim

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/base/clientversion"
	"github.com/limpet-games/limpet/test/support/simnet"
	"github.com/limpet-games/limpet/wire"
)

// player is a user's machine.
type player struct {
	*simnet.Process
	s     *simulation
	name  string
	guest string // if set, the guest token that it presents in place of its own token

	spared bool // by the faults of clients; guarded by simulation.mu
}

func (s *simulation) newPlayer(name string) *player {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := len(s.players)
	p := &player{Process: s.net.Process(fmt.Sprintf("10.1.%d.%d", n/250, n%250+1)), s: s, name: name}
	s.players = append(s.players, p)
	return p
}

// newSparedPlayer returns a player whose own line never fails, so that all that it notices is due to the cluster.
func (s *simulation) newSparedPlayer(name string) *player {
	p := s.newPlayer(name)
	s.mu.Lock()
	defer s.mu.Unlock()
	p.spared = true
	return p
}

// somePlayers picks about a third of the players.
func (s *simulation) somePlayers(r random) []*player {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(s.players), func(p *player) bool { return p.spared || !r.oneIn(3) })
}

func (s *simulation) gatewayURLs() (urls []string) {
	for _, g := range s.gateways {
		urls = append(urls, "ws://"+g.ip+playersPort)
	}
	return urls
}

func (p *player) dial(ctx context.Context, _, addr string) (net.Conn, error) {
	return p.Dial(ctx, addr)
}

// tab is one client instance with one membership.
type tab struct {
	*client.Client
	room *client.Room
}

// open connects and joins a room, retrying temporary refusals. w, if not nil, taps the connections.
func (p *player) open(room string, data []byte, w *wiretap, onEvent func(*client.Room, client.Event)) (*tab, error) {
	return p.openAs(wire.ModeJoinOrCreate, room, data, w, onEvent)
}

// openAs is like open, with a mode for a named room.
func (p *player) openAs(mode wire.Mode, room string, data []byte, w *wiretap, onEvent func(*client.Room, client.Event)) (*tab, error) {
	ctx, cancel := context.WithTimeout(context.Background(), retryFor)
	defer cancel()
	cfg := client.Config{URLs: p.s.gatewayURLs(), Guest: p.guest, NetDial: p.dial, Version: clientversion.Tool}
	if p.guest == "" {
		cfg.Token = playerToken(p.name)
	}
	if w != nil {
		cfg.NetDial = w.wrap(p.dial)
	}
	cfg.OnEvent = func(r *client.Room, e client.Event) {
		p.s.noteEvent(p.name, string(r.ID()), e)
		if onEvent != nil {
			onEvent(r, e)
		}
	}
	c, err := client.Dial(ctx, cfg)
	if err != nil {
		return nil, err
	}
	kind, name, _ := strings.Cut(room, "/")
	if name == "" {
		mode = wire.ModeAny
	}
	for {
		r, err := c.Join(ctx, mode, kind, name, data)
		if err == nil {
			return &tab{c, r}, nil
		}
		p.s.notef("%s is not admitted to %s: %v", p.name, room, err)
		if e, ok := errors.AsType[*wire.Error](err); !ok || e.Code/100 != 2 || ctx.Err() != nil {
			c.Close()
			return nil, err
		}
		sleep(ctx, 500*time.Millisecond)
	}
}

// noteEvent records a client's event unless it is a frequent one. A protocol violation or the loss of a durable input fails the run.
func (h *history) noteEvent(name, room string, e client.Event) {
	if e, ok := e.(*client.Rewound); ok && e.LostInputs > 0 {
		h.failf(name, "%s has lost %d inputs that were confirmed as durable", room, e.LostInputs)
	}
	switch e := e.(type) {
	case *client.Message, *client.Shared, *client.Ack:
	case *client.Violation:
		h.failf(name, "protocol violation in %s: %s", room, e.Text)
	default:
		h.notef("%s in %s: %T %+v", name, room, e, e)
	}
}

// over returns why the tab's membership has ended, or nil.
func (t *tab) over() error { return t.room.Status().Over }

// hasCode reports whether err is a refusal with one of the codes.
func hasCode(err error, codes ...wire.Code) bool {
	e, ok := errors.AsType[*wire.Error](err)
	return ok && slices.Contains(codes, e.Code)
}
