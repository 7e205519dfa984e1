package watchdog

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/internal/base/callstats"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/actor/call"
	"github.com/limpet-games/limpet/rooms/internal/actor/poison"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
)

var handlerNames = [...]string{
	call.OnInput: "input", call.OnJoin: "join", call.OnRequest: "request", call.OnMessage: "message",
	call.OnCommand: "command", call.OnConfigure: "configure", call.OnTick: "tick",
}

// The names for time that cannot be attributed to one handler.
const otherMethods, tickOrState, inputOrRequest = "other methods", "tick or state", "input or request"

// Handlers holds the counters of a kind's handlers. It is constant.
type Handlers struct {
	untyped [len(handlerNames)]*callstats.Counter
	typed   [len(handlerNames)]map[string]*callstats.Counter
	timed   map[string]*callstats.Counter // by the names that ended uses
}

// NewHandlers returns the counters of a kind, which it adds to stats.
func NewHandlers(stats *callstats.Stats, k *rooms.Kind) *Handlers {
	all := &Handlers{timed: map[string]*callstats.Counter{}}
	stats.Timer(callstats.Handler{Kind: k.Name, Name: handlerNames[call.OnTick]})
	for h, name := range handlerNames {
		all.untyped[h], all.typed[h] = stats.Counter(callstats.Handler{Kind: k.Name, Name: name}), map[string]*callstats.Counter{}
		for _, r := range k.Routes {
			if r := route.Route(r); string(r.Role()) == name && r.Role() != route.Join && r.Role() != route.Configure {
				all.typed[h][r.Name()] = stats.Counter(callstats.Handler{Kind: k.Name, Name: name, Type: r.Name()})
			}
		}
	}
	for _, name := range append(poison.CallNames(), otherMethods, tickOrState, inputOrRequest, handlerNames[call.OnJoin]) {
		all.timed[name] = stats.Timer(callstats.Handler{Kind: k.Name, Name: handlerName(name)})
	}
	return all
}

// handlerName returns the name under which a method's time is counted.
func handlerName(method string) string {
	if method == "Receive" {
		return handlerNames[call.OnMessage]
	}
	return strings.ToLower(method)
}

func (k *Handlers) counter(h call.Handler, typ string) *callstats.Counter {
	if c := k.typed[h][typ]; c != nil {
		return c
	}
	return k.untyped[h]
}

// handlerCounts counts a room's calls. It is owned by the goroutine that runs the room, except for samples.
type handlerCounts struct {
	kind *Handlers
	// Consecutive inputs of one type that have worked are added at once, because all rooms of a kind share its counter.
	last   *callstats.Counter
	worked int32
	// samples is how often the watchdog has found the room in a call since the last one was attributed.
	samples atomic.Int32

	// Of the current step.
	serving call.Player // the last one, or nil
	sender  string      // of the last typed message
}

// player returns the key of the player to whom an event is attributed.
func (c *handlerCounts) player() string {
	if c.serving == nil {
		return callstats.Nobody
	}
	return c.serving.PlayerKey()
}

// source is like player, for a handler's result. For a message, the pair of rooms stands in for the player behind it.
func (c *handlerCounts) source(a *actor.Room, h call.Handler) string {
	if h == call.OnMessage {
		return c.sender + a.API().Name()
	}
	return c.player()
}

func (c *handlerCounts) returned(a *actor.Room, h call.Handler, typ string, err error) {
	counter := c.kind.counter(h, typ)
	if c.samples.Load() > 0 {
		c.attribute(counter)
	}
	if h == call.OnTick {
		return
	}
	if counter != c.last {
		c.flushWorked()
		c.last = counter
	}
	switch _, invalid := err.(route.Error); {
	case err == nil && h == call.OnInput:
		c.worked++
	case err == nil, isRefusal(err):
		counter.Worked(1)
	case invalid && h != call.OnMessage: // a message comes from the game's own code
		counter.Invalid(c.player(), err.Error())
	default:
		counter.Failed(c.source(a, h), fmt.Sprint(err)) // unlike err.Error, it survives a panic
	}
}

func isRefusal(err error) bool {
	_, is := errors.AsType[*rooms.Refusal](err)
	return is
}

// flush is called at the end of each step.
func (c *handlerCounts) flush() {
	c.flushWorked()
	c.serving, c.sender = nil, ""
}

func (c *handlerCounts) flushWorked() {
	if c.worked > 0 {
		c.last.Worked(int(c.worked))
		c.worked = 0
	}
}

func (c *handlerCounts) attribute(to *callstats.Counter) {
	to.Took(time.Duration(c.samples.Swap(0)) * Interval)
}

// ended attributes the samples to the room's current call. If that has returned, and is one that reports its result,
// it leaves them to returned, which knows the type. It returns the call's name.
func (c *handlerCounts) ended(a *actor.Room, returned bool) (name string) {
	name, reports := otherMethods, true
	switch p, blamed := a.Calls().Poisoned(); {
	case !blamed: // such as State and Shared, or a Tick that hangs
		if reports = false; !returned {
			name = tickOrState
		}
	case p.Call() != "":
		name, reports = p.Call(), p.Call() == "Command" || p.Call() == "Receive"
	case p.N == 0:
		name, reports = handlerNames[call.OnJoin], false
	default:
		name = inputOrRequest
	}
	if !returned || !reports {
		c.attribute(c.kind.timed[name])
	}
	return name
}
