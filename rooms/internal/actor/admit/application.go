package admit

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/panics"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/wire"
)

const (
	// Timeout is the time that the admit function has. A gateway waits twice as long
	// for a join, which leaves time to repeat it after a migration.
	Timeout   = 5 * time.Second
	MaxResult = 16 << 10 // bytes in its result
)

// Errors of an application, after which the player may try again.
var (
	ErrTimeout = errors.New("timed out after " + Timeout.String())
	ErrBusy    = errors.New("too many calls are running on this host")
)

// Func is the admit function of rooms.OnAdmit, with its result encoded.
type Func = func(context.Context, rooms.Applicant) ([]byte, error)

// FuncOf returns the admit function of a kind, or nil.
func FuncOf(k *rooms.Kind) Func {
	join, _ := route.First(k.Routes, route.Join)
	f, _ := join.Admit().(Func)
	return f
}

// Application is a pending call of the admit function.
type Application struct {
	// Cancel, if the host sets it, is called when the room no longer waits.
	Cancel func()

	admit func(context.Context, rooms.Applicant) ([]byte, error)
	who   rooms.Applicant
	done  func(result []byte, err error)

	// Of a client's join.
	port     stream.Port
	attach   *peer.Attach
	seatless bool
}

// PlayerKey identifies the applicant across applications, or is empty.
func (a *Application) PlayerKey() string { return cmp.Or(a.who.User, a.who.Guest, a.who.Address) }

// Join returns the port and the attach that wait for the application, or nil if
// it is not for a client's join.
func (app *Application) Join() (stream.Port, *peer.Attach) { return app.port, app.attach }

// Run calls the admit function. Unlike the room's methods, it may run on any goroutine.
func (app *Application) Run(ctx context.Context, deliver LookupFunc) (result []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	defer func() {
		if v := recover(); v != nil {
			result, err = nil, panics.New(v)
		}
	}()
	who := app.who
	who.Lookup = func(inner context.Context, to string, msg, reply any) error {
		inner, cancel := context.WithCancel(inner)
		defer cancel()
		defer context.AfterFunc(ctx, cancel)() // the game may pass an unrelated context
		return LookUp(inner, deliver, wire.RoomID(app.who.Room), to, msg, reply)
	}
	result, err = app.admit(ctx, who)
	_, refused := errors.AsType[*rooms.Refusal](err)
	deadline, _ := ctx.Deadline() // a derived context may expire before ctx does
	switch {
	case err != nil && !refused && !time.Now().Before(deadline):
		return nil, fmt.Errorf("%w: %w", ErrTimeout, err)
	case err != nil:
		return nil, err
	case len(result) > MaxResult:
		return nil, fmt.Errorf("result of %d bytes: want at most %d", len(result), MaxResult)
	}
	return bytes.Clone(result), nil
}
