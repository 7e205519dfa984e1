package accounts

import (
	"net/http"

	"github.com/limpet-games/limpet/internal/site/guestcookie"
	"github.com/limpet-games/limpet/rooms/host"
)

// addCookie serves the guest's cookie behind gateways of 0.13.0, which forward that request.
func addCookie(mux *http.ServeMux) {
	mux.Handle(guestcookie.Pattern, guestcookie.Handler(func(r *http.Request) bool { return host.CallerOf(r).User != "" }))
}
