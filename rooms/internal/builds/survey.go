package builds

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/cluster/link"
	"github.com/limpet-games/limpet/rooms/internal/compat"
	"github.com/limpet-games/limpet/wire"
)

// callReads asks a host whether its build reads a payload: compat.Payload -> answer, as JSON.
const callReads uint8 = 0x7a

// build identifies a running build.
type build struct {
	ID   compat.ID `json:"id"`
	Name string    `json:"name"`
}

type answer struct {
	build
	Reads bool `json:"reads"`
}

func (m *Mediator) own() build { return build{m.ID(), m.cfg.Build.Name} }

func (m *Mediator) answer(p compat.Payload) (answer, error) {
	if m.cfg.Unavailable != nil {
		if err := m.cfg.Unavailable(); err != nil {
			return answer{}, err
		}
	}
	v := m.Judge(p)
	if v.Action == compat.Hold {
		return answer{}, wire.Refuse(wire.CodeBusy, v.Why)
	}
	return answer{m.own(), v.Action == compat.Read}, nil
}

func (m *Mediator) handleReads(_ context.Context, _ *link.Link, body []byte) ([]byte, error) {
	var p compat.Payload
	if err := json.Unmarshal(body, &p); err != nil {
		return nil, wire.Refuse(wire.CodeBadRequest, err.Error())
	}
	a, err := m.answer(p)
	if err != nil {
		return nil, err
	}
	return json.Marshal(a)
}

// ask asks a host about p.
func (m *Mediator) ask(ctx context.Context, n *directory.Node, p compat.Payload) (a answer, err error) {
	if n.ID == m.cfg.Node {
		return m.answer(p)
	}
	body, err := m.call(ctx, n.ID, n.Link, callReads, p)
	if err == nil {
		err = json.Unmarshal(body, &a)
	}
	return a, err
}

func (m *Mediator) call(ctx context.Context, node directory.NodeID, addr string, kind uint8, v any) ([]byte, error) {
	body, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return m.cfg.Mesh.Call(ctx, string(node), addr, kind, body)
}

// survey returns the running builds that serve p's room and read p, its author first, and whether those are all
// that serve it. If there are none, the error is errNoReader, or says which host has not responded.
func (m *Mediator) survey(ctx context.Context, p compat.Payload) (readers []build, all bool, err error) {
	author, _ := m.catalog.get(p.Author)
	answered := map[string]bool{}
	all, err = true, errNoReader
	for _, n := range m.cfg.Host.Peers() {
		if answered[n.Build] || !n.Serves(p.Room.Kind()) {
			continue
		}
		mayBeAuthor := author == nil || n.Build == author.Name
		a, failure := m.ask(ctx, n, p)
		switch {
		case failure != nil && mayBeAuthor:
			err = fmt.Errorf("host %s does not respond: %w", n.ID.Name(), failure)
		case failure != nil:
		case a.ID == p.Author && a.Reads:
			readers = slices.Insert(readers, 0, a.build)
		case a.Reads:
			readers = append(readers, a.build)
		}
		all = all && a.Reads
		// One host speaks for its build, unless gossip is out of date, or the author shares its name with another.
		answered[n.Build] = a.Name == n.Build && (a.Reads || !mayBeAuthor)
	}
	if len(readers) == 0 {
		return nil, all, err
	}
	return readers, all, nil
}

// Mixed reports whether a host of another build serves a kind.
func (m *Mediator) Mixed(kind string) bool {
	return slices.ContainsFunc(m.cfg.Host.Peers(), func(n *directory.Node) bool { return n.Build != m.cfg.Build.Name && n.Serves(kind) })
}

// ErrNoCreator means that no running build reads a new room's settings.
var ErrNoCreator = wire.Refuse(wire.CodeBadRequest, "no host runs a build that has a place for all of the new room's settings")

// Creator returns the name of the build that must create a room with the settings p, or "" if any may.
func (m *Mediator) Creator(ctx context.Context, p compat.Payload) (string, error) {
	kind := p.Room.Kind()
	switch {
	case len(p.Data) == 0, p.Author == compat.Unknown:
		return "", nil
	case p.Author != m.ID():
	case !m.cfg.Build.Decodes(&p), !m.Mixed(kind), !m.serves(kind):
		return "", nil
	}
	readers, all, err := m.survey(ctx, p)
	switch {
	case errors.Is(err, errNoReader):
		return "", ErrNoCreator
	case err != nil, all:
		return "", err
	}
	return readers[0].Name, nil
}

// serves reports whether a host of this build serves a kind.
func (m *Mediator) serves(kind string) bool {
	return slices.ContainsFunc(m.cfg.Host.Peers(), func(n *directory.Node) bool { return n.Build == m.cfg.Build.Name && n.Serves(kind) })
}
