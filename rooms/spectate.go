package rooms

import "github.com/limpet-games/limpet/rooms/internal/kind/route"

// OnSpectate returns the route that decides who may watch; see [Kind.MaxSpectators].
// f receives the join data as for [OnJoin], and returns an error to reject the
// spectator. m is no member, and f must change nothing.
//
// Without this route, a spectator must pass the kind's join. The room tries that
// on a copy of itself, which it then discards. So add the route if the join rejects
// players whom it has no place for, or if the state is large and spectators are many.
func OnSpectate[H Handler, In any](f func(h H, r Room, m Member, data In) error) Route {
	return memberRoute(route.Spectate, f)
}
