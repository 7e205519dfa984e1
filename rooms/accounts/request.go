package accounts

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/ops/guest"
	"github.com/limpet-games/limpet/internal/ops/signin"
	"github.com/limpet-games/limpet/internal/program/site/routes"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/host"
)

const (
	requestTimeout = 20 * time.Second
	maxBody        = 8 << 10
	guestHeader    = "Limpet-Guest"
)

// Texts for players.
const (
	signedOutText   = "You have been signed out. Sign in again."
	expiredText     = "This sign-in has expired, was already used, or was started in another browser."
	unavailableText = "Signing in and out is not possible right now. Try again in a moment."
)

// failure is an error that the player may read.
type failure struct {
	status int
	text   string
}

func (f *failure) Error() string { return f.text }

var (
	errSignedOut   = &failure{http.StatusUnauthorized, signedOutText}
	errBadProvider = &failure{http.StatusBadRequest, "The provider's name is invalid."}
	errExpired     = &failure{http.StatusGone, expiredText}
)

// request is an HTTP request in progress.
type request struct {
	*http.Request
	w      http.ResponseWriter
	host   *signin.Host
	caller guest.Token // as the gateway has accepted it; otherwise zero
}

// serve calls do, and returns what to tell the player if that fails. A client that goes away does not interrupt do.
func serve(w http.ResponseWriter, r *http.Request, do func(*request) error) *failure {
	w.Header().Set("Cache-Control", "no-store")
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), requestTimeout)
	defer cancel()
	q := &request{Request: r.WithContext(ctx), w: w, host: signin.HostOf(ctx)}
	if q.host == nil || len(q.host.Keys()) == 0 {
		return &failure{http.StatusInternalServerError, "Accounts need host.Handle, and a cluster secret (--cluster-key-file)."}
	}
	// A route's caller is a guest's ID only by her guest token, or by a ticket, which must not prove an account.
	if t := q.keys().Parse(r.Header.Get(guestHeader)); t.User == host.CallerOf(r).User && !hasBearer(r) {
		q.caller = t
	}
	err := do(q)
	if f, ok := errors.AsType[*failure](err); ok || err == nil {
		return f
	}
	if refusal, ok := errors.AsType[*rooms.Refusal](err); ok {
		return &failure{http.StatusUnprocessableEntity, refusal.Error()}
	}
	q.report(err)
	return &failure{http.StatusServiceUnavailable, unavailableText}
}

// report tells operators why a request has failed.
func (q *request) report(err error) {
	q.host.Log.Warn().Err(err).Str("route", q.Pattern).Msg("cannot sign a player in or out")
	routes.Explain(q.Context(), err)
}

func hasBearer(r *http.Request) bool {
	scheme, _, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	return strings.EqualFold(scheme, "Bearer")
}

func (q *request) keys() *guest.Keys { return guest.NewKeys(q.host.Keys()) }

func (q *request) decode(v any) error {
	if json.NewDecoder(http.MaxBytesReader(q.w, q.Body, maxBody)).Decode(v) != nil {
		return &failure{http.StatusBadRequest, "The request is malformed."}
	}
	return nil
}

// endpoint is a route for clients. It responds with JSON, or with an error as plain text.
type endpoint func(*request) (any, error)

func (e endpoint) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var response any
	if f := serve(w, r, func(q *request) (err error) { response, err = e(q); return err }); f != nil {
		http.Error(w, f.text, f.status)
		return
	}
	writeJSON(w, response)
}

func writeJSON(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(v) // the client may be gone
}
