package roomtest

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"reflect"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/rooms"
)

// checks is the observer of a run.
type checks struct {
	run      *run
	stops    map[*Room]*stop
	sizes    map[*Room]*size
	initial  map[*Room]map[string]any // the values after a room's first Start
	handling handling
}

// stop holds the values of a room that has stopped, until the next instance has started.
type stop struct {
	at               time.Time
	before, restored map[string]any
}

// size is that of a room's encoded state.
type size struct{ first, last int }

func (c *checks) event(rt *Room) {
	c.run.events.Add(1)
	c.run.work += c.cost(rt)
	if rt.Len() > 0 {
		c.run.entered[rt.kind.Name] = true
	}
}

func (c *checks) exceeded(rt *Room, text string) {
	c.run.found(checkLimit.in(rt.kind.Name), "%s", text)
}

func (c *checks) nearsLimit(rt *Room, text string) { c.run.nearLimit[rt.kind.Name] = text }

func (c *checks) botJoined(p *Player, room string) {
	c.run.players[userInRoom{p.user, room}], c.run.controls[p] = p, c.run.w.running
}

func (c *checks) stopped(rt *Room) {
	if !c.run.hurries {
		c.stops[rt] = &stop{at: rt.w.now, before: valuesOf(rt.Handler())}
	}
}

func (c *checks) restored(rt *Room, h rooms.Handler) {
	if s := c.stops[rt]; s != nil {
		s.restored = valuesOf(h)
	}
}

// started fails the run if a value was neither restored nor rebuilt by Start, or if Start has reset it.
func (c *checks) started(rt *Room) {
	s := c.stops[rt]
	_, starts := rt.Handler().(rooms.Starter)
	c.run.work += 20 * c.cost(rt)
	c.read(rt, 20)
	if delete(c.stops, rt); c.sizes[rt] == nil {
		c.measure(rt)
		c.sample(rt)
		if starts && !c.run.hurries && !c.run.probes { // neither restarts a room
			c.initial[rt] = valuesOf(rt.Handler())
			c.read(rt, 4)
		}
	}
	if s == nil || s.restored == nil || !starts && maps.Equal(s.before, s.restored) {
		return
	}
	after := valuesOf(rt.Handler())
	for _, path := range slices.Sorted(maps.Keys(s.before)) {
		was := s.before[path]
		if was == after[path] {
			continue
		}
		switch name := checkRestart.in(rt.kind.Name, fieldOf(path)); {
		case was != s.restored[path] && after[path] == s.restored[path]:
			c.run.found(name, "a restart of %s loses %s, which was %.100s: save it in exported fields of State, rebuild it in Start, "+
				"or tag it cbor:\"-\" if it may be lost", rt.ID(), path, fmt.Sprint(was))
		// Start may clear flags for members that are away, and catch up with the time that has passed.
		case c.initial[rt] != nil && was != true && s.at.Equal(rt.w.now) && after[path] == c.initial[rt][path]:
			c.run.found(name, "a restart of %s resets %s, which was %.100s: Start is also called for a restored room, so check that Why is "+
				"rooms.Created, or tag the field cbor:\"-\" if it may be lost", rt.ID(), path, fmt.Sprint(was))
		}
	}
}

// states checks the state of all running rooms, and returns its size.
func (c *checks) states() (total int) {
	for _, rt := range c.run.w.rooms {
		if !rt.running() {
			continue
		}
		walk(rt.Handler(), func(path func() string, v reflect.Value) {
			if v.CanFloat() && math.IsNaN(v.Float()) {
				c.run.found(checkValue.in(rt.kind.Name, fieldOf(path())), "%s of %s is NaN", path(), rt.ID())
			}
			if v.Kind() == reflect.String && isCut(v.String()) {
				c.run.found(checkValue.in(rt.kind.Name, fieldOf(path())), "%s of %s is cut inside a character: count runes, not bytes", path(), rt.ID())
			}
		})
		s := c.measure(rt)
		if total += s.last; s.last-s.first > maxGrowth() {
			c.run.found(checkGrowth.in(rt.kind.Name), "%s\nThat of %s has %d bytes.", growsForEver, rt.ID(), s.last)
		}
	}
	return total
}

// isCut reports whether s has an incomplete character, as the last one or anywhere in a part of an invented text. Other
// strings that are not UTF-8 may be binary.
func isCut(s string) bool {
	if utf8.ValidString(s) {
		return false
	}
	for n := 1; n < utf8.UTFMax && len(s) >= 16; n++ {
		if last := s[len(s)-n:]; !utf8.FullRuneInString(last) && utf8.ValidString(s[:len(s)-n]) {
			return true
		}
	}
	return strings.Contains(s, "éé") || strings.Contains(s, "😀")
}

func (c *checks) measure(rt *Room) *size {
	state, _ := encodeState(rt.Handler()) // the next checkpoint reports an error
	n := len(state.cbor)
	if c.sizes[rt] == nil {
		c.sizes[rt] = &size{first: n}
	}
	c.sizes[rt].last, c.run.work = n, c.run.work+n>>7
	return c.sizes[rt]
}

// stateOf returns what a handler saves and shares.
func stateOf(h rooms.Handler) (all []reflect.Value) {
	defer func() { _ = recover() }() // Shared may rely on Start; otherwise the room reports its panic
	all = []reflect.Value{{}, {}}
	if s, saves := h.(rooms.Stateful); saves {
		all[0] = reflect.ValueOf(s.State())
	}
	if s, shares := h.(rooms.Sharer); shares {
		if v := reflect.ValueOf(s.Shared()); !v.Equal(all[0]) {
			all[1] = v
		}
	}
	return all
}

// valuesOf returns the scalars of a handler's state that are not zero, by path.
func valuesOf(h rooms.Handler) map[string]any {
	values := map[string]any{}
	walk(h, func(path func() string, v reflect.Value) {
		switch {
		case v.IsZero():
		case v.CanFloat() && math.IsNaN(v.Float()):
			values[path()] = "NaN" // unlike the number, it equals itself
		case v.CanFloat():
			values[path()] = v.Float()
		case v.CanInt():
			values[path()] = v.Int()
		case v.CanUint():
			values[path()] = v.Uint()
		case v.Kind() == reflect.String:
			values[path()] = v.String()
		case v.Kind() == reflect.Bool:
			values[path()] = true
		}
	})
	return values
}

func isOpaque(t reflect.Type) bool {
	if t.Kind() != reflect.Struct || t.PkgPath() == "" {
		return false
	}
	if known, ok := opaque.Load(t); ok {
		return known.(bool)
	}
	p := reflect.PointerTo(t)
	is := isForeign(t) || p.Implements(reflect.TypeFor[interface{ MarshalBinary() ([]byte, error) }]()) ||
		p.Implements(reflect.TypeFor[interface{ MarshalCBOR() ([]byte, error) }]())
	opaque.Store(t, is)
	return is
}

var opaque sync.Map // the results of isOpaque, by type

// isForeign reports whether the fields of a struct are not the game's data.
func isForeign(t reflect.Type) bool {
	return slices.Contains([]string{
		"time", "sync", "sync/atomic", "bytes", "strings", "math/rand/v2", "log/slog", "github.com/limpet-games/limpet/rooms/internal/actor",
	}, t.PkgPath())
}

func (c *checks) log(rt *Room) slog.Handler { return strictLog{c.run, rt} }

var runtimeFunction = regexp.MustCompile(`^github\.com/limpet-games/limpet/rooms(\.|/internal/|/(matchmaking|leaderboard)\.)`)

// strictLog fails a run for what Limpet can only log on a host.
type strictLog struct {
	run *run
	rt  *Room
}

func (strictLog) Enabled(_ context.Context, level slog.Level) bool { return level >= slog.LevelWarn }
func (l strictLog) WithAttrs([]slog.Attr) slog.Handler             { return l }
func (l strictLog) WithGroup(string) slog.Handler                  { return l }

// adviceOnMessage says what to do about a message that has failed.
func (l strictLog) adviceOnMessage(to string) string {
	if _, known := l.rt.w.kinds[kindOf(to)]; !known {
		return fmt.Sprintf("Game.Kinds has no kind %s. If that belongs to a library, such as a leaderboard, add all of its Kinds.", kindOf(to))
	}
	return "Take its goods back in a route of rooms.OnFailure. If it carries none, send it with rooms.Notify."
}

// Handle implements slog.Handler.
func (l strictLog) Handle(_ context.Context, r slog.Record) error {
	caller, _ := runtime.CallersFrames([]uintptr{r.PC}).Next()
	text, to := r.Message, ""
	r.Attrs(func(a slog.Attr) bool {
		if text += fmt.Sprintf(" %s=%q", a.Key, a.Value); a.Key == "to" {
			to = a.Value.String()
		}
		return true
	})
	switch {
	case !runtimeFunction.MatchString(caller.Function), r.Message == reason.LogMessageNotSent: // the game has got that error
	case r.Message == reason.LogMessageFailed:
		if l.rt.actor == nil || l.rt.running() {
			l.run.found(checkOutcome.in(l.rt.kind.Name), "%s does not handle an outcome: %s\n%s", l.rt.ID(), text, l.adviceOnMessage(to))
		}
	case r.Message == reason.LogTransferFailed:
		l.run.found(checkOutcome.in(l.rt.kind.Name), "%s does not handle an outcome: %s\nAdd a method TransferDone.", l.rt.ID(), text)
	case r.Message == reason.LogResponseNotSent:
		l.run.found(checkUnsent.in(l.rt.kind.Name), "%s: %s", l.rt.ID(), text)
	case r.Level >= slog.LevelError, r.Message == reason.LogLabelsCut:
		l.run.fail("%s: %s", l.rt.ID(), text)
	}
	return nil
}
