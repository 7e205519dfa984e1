package actor

import "github.com/limpet-games/limpet/internal/base/peer"

// Names yields the names by which operators can remove members: their users and
// address hashes. A name may occur more than once.
func (r *Room) Names(yield func(string) bool) {
	for _, m := range r.order {
		if !m.gone && !m.identity.names(yield) {
			return
		}
	}
}

// WatchNames calls f with each of Names, and from then on whenever a member gets
// a name. f may call Names and Len.
func (r *Room) WatchNames(f func(name string)) {
	r.cfg.named = func(name string) bool { f(name); return true }
	r.Names(r.cfg.named)
}

// noteNames reports a member's names to the watcher.
func (r *Room) noteNames(m *member) {
	if r.cfg.named != nil {
		m.identity.names(r.cfg.named)
	}
}

func (p *identity) names(yield func(string) bool) bool {
	_, address, _ := peer.CutClient(p.claims)
	return (p.user == "" || yield(p.user)) && (address == "" || yield(address))
}
