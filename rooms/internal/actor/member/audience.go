package member

import (
	"slices"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// target identifies the recipients of a message: all members, all but one user's,
// or a list.
type target struct {
	aud  peer.Audience
	one  *Member   // ToAllBut: the member whose user is excluded; ToOnly: the only recipient, unless some is set
	some []*Member // ToAllBut: all members of that user; ToOnly: the recipients
}

// everyone is the audience of All. It is a conversion of the Output.
type everyone Output

// allBut is the audience of AllBut. It is a conversion of the member's record,
// so it needs no allocation.
type allBut Member

// only is the audience of Only for several members.
type only struct {
	out *Output
	ms  []*Member
}

func (a *everyone) target() target { return target{aud: peer.ToAll} }

func (a *only) target() target { return target{aud: peer.ToOnly, some: a.ms} }

func (m *Member) target() target { return target{aud: peer.ToOnly, one: m} }

func (a *allBut) target() target {
	return target{aud: peer.ToAllBut, one: (*Member)(a), some: a.out.roster.tabsOf(a.Identity.User)}
}

// tabsOf returns the members of a user. Anonymous members have none in common.
func (r *Roster) tabsOf(user string) []*Member {
	if r.tabs == nil && user != "" {
		r.tabs = map[string][]*Member{}
		for _, m := range r.order {
			r.noteTab(m)
		}
	}
	return r.tabs[user]
}

// noteTab records that m has been added or removed. It changes no slice that tabsOf has returned.
func (r *Roster) noteTab(m *Member) {
	user := m.Identity.User
	if r.tabs == nil || user == "" {
		return
	}
	tabs := slices.DeleteFunc(slices.Clone(r.tabs[user]), func(x *Member) bool { return x == m })
	if !m.gone {
		tabs = append(tabs, m)
	}
	r.tabs[user] = tabs
	if len(tabs) == 0 {
		delete(r.tabs, user)
	}
}

func (a *everyone) Send(p []byte) { (*Output)(a).send(wire.TypeMessage, 0, a.target(), p) }

func (a *everyone) Latest(key uint32, p []byte) {
	(*Output)(a).send(wire.TypeLatest, key, a.target(), p)
}

func (a *everyone) Ephemeral(p []byte) { (*Output)(a).send(wire.TypeEphemeral, 0, a.target(), p) }

func (a *allBut) Send(p []byte) { a.out.send(wire.TypeMessage, 0, a.target(), p) }

func (a *allBut) Latest(key uint32, p []byte) { a.out.send(wire.TypeLatest, key, a.target(), p) }

func (a *allBut) Ephemeral(p []byte) { a.out.send(wire.TypeEphemeral, 0, a.target(), p) }

func (a *only) Send(p []byte) { a.out.send(wire.TypeMessage, 0, a.target(), p) }

func (a *only) Latest(key uint32, p []byte) { a.out.send(wire.TypeLatest, key, a.target(), p) }

func (a *only) Ephemeral(p []byte) { a.out.send(wire.TypeEphemeral, 0, a.target(), p) }

// Send sends a reliable message.
func (m *Member) Send(p []byte) { m.out.send(wire.TypeMessage, 0, m.target(), p) }

// Latest sends a message that replaces any queued message with the same key.
func (m *Member) Latest(key uint32, p []byte) { m.out.send(wire.TypeLatest, key, m.target(), p) }

// Ephemeral sends a message that is dropped if a queue on its path is full.
func (m *Member) Ephemeral(p []byte) { m.out.send(wire.TypeEphemeral, 0, m.target(), p) }
