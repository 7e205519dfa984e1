package gateway

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/roomcode"
	"github.com/limpet-games/limpet/wire"
)

// This file handles the joins by name in a kind with rooms.Kind.Codes.
//
// Invariant: a client learns whether a room of such a kind has a name only from a join that counts as a guess.

// codeDirectory is a Directory that knows the kinds with codes, as directory.Resolver does.
type codeDirectory interface {
	HasCodes(ctx context.Context, kind string) (bool, error)
}

var _ codeDirectory = (*directory.Resolver)(nil)

// atOnce is a context that is done, for a call that must not wait.
var atOnce = func() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}()

var errChosenName = wire.Refuse(wire.CodeUnauthorized, "players cannot choose the name of a room of this kind")

// hasCodes reports whether a kind has codes. It returns an error if no host is known.
func (g *Gateway) hasCodes(kind string) (bool, error) {
	if d, ok := g.cfg.Directory.(codeDirectory); ok {
		return d.HasCodes(atOnce, kind)
	}
	return false, nil
}

// readName returns the room name that a join means, and whether its kind has codes.
func (g *Gateway) readName(f wire.Join) (name string, hasCodes bool, _ *wire.Error) {
	code, _ := roomcode.Parse(f.Name)
	hasCodes, err := g.hasCodes(f.Kind)
	switch {
	case err != nil && code != f.Name: // it depends on the kind
		return "", false, &wire.Error{Code: wire.CodeUnavailable, RetryMS: 500, Text: wire.CodeOf(err).Text}
	case hasCodes && f.Mode == wire.ModeCreate:
		return "", true, errChosenName
	case hasCodes && wire.CheckName(code) != nil:
		return "", true, wire.ErrWrongRoomCode
	case hasCodes:
		return code, true, nil
	}
	if err := wire.CheckName(f.Name); err != nil {
		return "", false, wire.Refuse(wire.CodeBadRequest, err.Error())
	}
	return f.Name, false, nil
}

// guess makes a join count as a guess if it finds no room. It returns an error if the player must wait first.
func (q *request) guess() *wire.Error {
	c := q.c
	if q.Lookup.Make == nil { // only a ticket creates its room
		q.Lookup.Mode = wire.ModeJoin
	}
	q.guesser = cmp.Or(c.id.User, fmt.Sprintf("\x00%x", c.Instance[:]))
	if wait := c.g.admission.guesses.Wait(q.guesser, c.Since(time.Now())); wait > 0 {
		return &wire.Error{Code: wire.CodeRateLimited, RetryMS: uint32(wait.Milliseconds()) + 1, Text: "too many wrong codes: wait a moment"}
	}
	return nil
}

// countGuess takes the final error of a join, and returns the one for its client.
func (q *request) countGuess(e *wire.Error) *wire.Error {
	if q.guesser == "" || e.Code != wire.CodeNoRoom {
		return e
	}
	q.c.g.admission.guesses.Wrong(q.guesser, q.c.Since(time.Now()))
	return wire.ErrWrongRoomCode
}

// codesFor returns the series of codes for the room that a request creates. Without the key, a client could search for a
// request that gives a code of its choice.
func (g *Gateway) codesFor(request []byte) func(n int) string {
	return func(n int) string {
		return roomcode.Of(g.auth.keys.Load().Digest(fmt.Appendf(nil, "code %d %x", n, request)))
	}
}
