package roomtest

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/creator"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/rooms/internal/kind/lint"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
)

// Game describes what [Fuzz] plays. Only Kinds is required.
type Game struct {
	Kinds []rooms.Kind
	// Join lists what users join, as for [World.Join]. The default is every kind of which
	// they can create rooms, and the global rooms. They also try the rooms that arise.
	Join []string
	// Bots holds the game's bots, by what they join. They reach states that random
	// inputs do not, such as the end of a round.
	Bots map[string]func(*Player)
	// Words are strings that the game expects in its inputs, such as "draw". For a kind
	// without types, they are whole inputs.
	Words []string
	// Tasks holds fakes for the functions of [rooms.Kind.Tasks], by name. Other tasks
	// fail, so that no real service is called. The admit function is called as it is.
	Tasks map[string]rooms.TaskFunc
	// Setup, if set, runs before each script, for example to create rooms as a backend does,
	// or to reset what an invariant remembers.
	Setup func(*World)

	// Always is an invariant that must hold after every step and every tick.
	Always func(*World) error
	// Eventually is one that may be broken for a while, as during the pause between two
	// rounds. It must not return the same error for ten seconds.
	Eventually func(*World) error
	// AtRest is one that must hold after all players have left and ten minutes have
	// passed. Check sums here, because items are in messages at other times.
	AtRest func(*World) error

	// Ignore silences findings that are intended. A key is the name that Fuzz prints with
	// one, or its first words, and the value is the reason:
	//
	//	"refusal quiz Guess State.Tries": "a wrong guess costs a try"
	Ignore map[string]string
}

// fuzzer is one call of Fuzz.
type fuzzer struct {
	Game
	t       T
	reached map[routeID]reach
	entered map[string]bool // the kinds that have had members
	large   map[string]int  // the size of the first state, for the kinds in which it is large
	paths   map[string]path // by kind
	probed  map[probeID]int // work so far
	credit  int             // the work that probes may still do
	endings endings

	spreads   map[probeID]script // see noteSpreads
	nearLimit map[string]string  // the warning of a large state, by kind
}

const (
	fuzzVariable = "LIMPET_FUZZ"
	scriptSteps  = 150
	scriptWork   = 8000 // after which a script ends sooner
	// fixedWork limits the scripts of an ordinary test run to about half a second. Unlike a time, it gives every machine
	// the same ones.
	fixedWork = 30_000
	// reachWork is the limit while a route that has accepted nothing would fail the test.
	reachWork = 20 * fixedWork
)

// Fuzz plays random scripts against a game: inputs and requests of its routes' types,
// its bots, joins, second tabs, disconnects, latency, restarts and crashes. The test
// fails on a panic, a call that hangs, state that a restart loses, a NaN in the state, a
// replay that diverges, a failed message or transfer that no function handles, a deferred
// response that is forgotten, data that cannot be sent, state that a player can grow
// without limit, or a broken invariant.
//
//	func TestFuzz(t *testing.T) { roomtest.Fuzz(t, roomtest.Game{Kinds: game.Kinds()}) }
//
// Fuzz also reports a crash that alone changes the outcome, a refused input that has
// changed the state, and routes that never accept anything.
//
// Some scripts fill a room to its last seat, if it has at most 1,000, and let players leave
// right after they have acted. In a game with slow steps, as on a large map, a route that
// Fuzz had no time to reach is only a warning.
//
// In a game with [rooms.Kind.UserSeats], users also step away, and return after hours or weeks.
//
// Other scripts wait for timers that have not fired yet, such as the end of a match. A warning names those that never did.
//
// Another warning names a state that is on its way to the size limit; see [New]. To find one, Fuzz repeats an input
// of each route with other numbers and strings, for as long as the state keeps growing.
//
// It shrinks a failing script, prints it, and saves it in testdata/limpet-fuzz. Every
// run plays the saved scripts first, so commit them.
//
// By default Fuzz plays the same scripts each time, for about a second. If the
// variable LIMPET_FUZZ holds a duration, such as 10m, it plays new ones for that long.
//
// The test also fails if Start resets the state, if the state holds text that is cut
// inside a character, if labels exceed their limits, and on whatever a host warns about as
// a likely mistake.
//
// # Scripts
//
// A script is a .txt file in testdata/limpet-fuzz/TEST, with one step on each line:
//
//   - USER join ROOM [DATA] joins, unless the user has joined there.
//   - USER create KIND {"settings":DATA,"data":DATA} creates a room, and joins it.
//   - USER tab ROOM [DATA] joins from a second tab, which takes the user's further steps.
//   - USER input ROOM DATA and USER request ROOM DATA send, without waiting for a response.
//   - flood-input and flood-request repeat that for as long as the state grows, until the
//     player is transferred or 32 rooms have been created.
//   - stream-input and stream-request do the same 100 times a second, while time passes.
//   - USER leave ROOM leaves. Likewise, drop disconnects, back reconnects and spectate watches.
//   - USER away ROOM steps away. absence DURATION does that for all players, and waits that long.
//   - USER bot ROOM joins, and runs that entry of [Game.Bots] until another step acts for
//     one of the bot's memberships.
//   - crowd ROOM N joins N new users.
//   - hurry makes the remaining steps cheap: players get fewer state updates,
//     refusals, restarts and replays are not checked, and the script ends with its last step.
//   - wait DURATION advances the clock, and latency DURATION sets the delay between rooms.
//   - checkpoint ROOM, crash ROOM and restart ROOM act like those methods of [Room].
//   - down DURATION crashes all rooms, and keeps them down that long.
//   - failover ROOM plays the remaining steps with and without a crash, and compares the room.
//   - outage ROOM compares the room's next timer with and without a crash, and ends the
//     script. An input in the next step is sent just in time.
//
// ROOM is KIND/NAME, or KIND#2 for the second room of a kind. A join may name only a
// kind, for matchmaking or the user's own room. A user's later steps repeat the ROOM of
// the join, also after a transfer. DATA is JSON, or a quoted Go string. A step that does
// not apply, such as an input before the join, is skipped.
//
// After the last step, Fuzz waits for messages and for Eventually. Then it replays the
// journals, restarts the rooms, and lets all players leave. If the script has a stream,
// failover or outage step, it skips all that, and checks no invariants.
func Fuzz(t T, g Game) {
	t.Helper()
	search, err := time.ParseDuration(os.Getenv(fuzzVariable))
	if os.Getenv(fuzzVariable) != "" && (err != nil || search <= 0) {
		t.Fatalf("%s=%s: want a duration, such as 30s or 10m", fuzzVariable, os.Getenv(fuzzVariable))
	}
	if err := g.prepare(); err != nil {
		t.Fatalf("%v", err)
	}
	newFuzzer(t, g).fuzz(search)
}

func newFuzzer(t T, g Game) *fuzzer {
	return &fuzzer{
		Game: g, t: t,
		reached: map[routeID]reach{}, entered: map[string]bool{}, probed: map[probeID]int{},
		large: map[string]int{}, paths: map[string]path{}, endings: newEndings(),
		spreads: map[probeID]script{}, nearLimit: map[string]string{},
	}
}

// fuzz plays the saved scripts, and then random ones.
func (g *fuzzer) fuzz(search time.Duration) {
	t := g.t
	t.Helper()
	scripts, err := readScripts(scriptDir(t))
	if err != nil {
		t.Fatalf("%v", err)
	}
	for _, file := range slices.Sorted(maps.Keys(scripts)) {
		r := g.replay(scripts[file])
		if r.failure != nil {
			t.Fatalf("the script %s fails:\n\n%v\n%s", file, scripts[file], r.failure.details())
		}
	}
	seed, end := uint64(0), time.Now().Add(search)
	if search > 0 {
		seed = rand.Uint64()
	}
	played, steps, work, rushAt := 0, 0, 0, fixedWork-rushWork
	hasTime := func() bool { return work < fixedWork || time.Now().Before(end) }
	needsRoutes := func() bool { return !g.lacksTime(steps, work) }
	seeksRoutes := func() bool { return needsRoutes() && work < reachWork+rushWork && g.unreached() != "" }
	for ; hasTime() || seeksRoutes(); played++ {
		r := g.explore(seed + uint64(played))
		if r.failure != nil {
			g.failWith(r.script, r.failure)
			return
		}
		g.noteSpreads(r)
		if hasTime() && !g.probe(r, seed+uint64(played)) {
			return
		}
		hadTime := hasTime()
		steps, work = steps+len(r.script), work+r.work
		if hadTime && work >= rushAt && len(g.kindsToRush()) > 0 {
			if !g.rushAll(seed + uint64(played)) {
				return
			}
			work, rushAt = work+rushWork, work+fixedWork
		}
	}
	limit := endingsWork
	if search > 0 {
		limit = max(limit, work/2)
	}
	if !g.playEndings(limit) {
		return
	}
	g.warnOfTimers()
	g.warnOfSizes()
	t.Logf("played %d saved and %d random scripts", len(scripts), played)
	switch text := g.unreached(); {
	case text == "":
	case needsRoutes():
		t.Fatalf("%s", text)
	default:
		warn(t, fmt.Sprintf("%s\nThis game's steps are slow, so Fuzz may only have lacked the time. Give it more with %s=1m.", text, fuzzVariable))
	}
}

// probe plays probes for a run, with about half the work that the run took. It returns false if Fuzz must end.
func (g *fuzzer) probe(of *run, seed uint64) bool {
	g.t.Helper()
	rng := rand.New(rand.NewPCG(seed, 2))
	earned := of.work / 2
	if len(g.large) > 0 { // its probes take far more than they are charged below
		earned = min(earned, scriptWork/2)
	}
	for g.credit += earned; g.credit > 0 && len(of.openings) > 0; {
		r := g.playProbe(of, rng)
		g.credit -= min(r.work, scriptWork) // or one long stream would displace all other probes
		if r.failure != nil {
			g.failWith(r.script, r.failure)
			return false
		}
	}
	return true
}

// prepare fills in g's defaults, and replaces its tasks.
func (g *Game) prepare() error {
	if len(g.Kinds) == 0 {
		return fmt.Errorf("Fuzz needs the game's Kinds")
	}
	g.Kinds, g.Join = slices.Clone(g.Kinds), slices.Clone(g.Join)
	given := len(g.Join) > 0
	for i, k := range g.Kinds {
		if _, err := k.Checked(); err != nil {
			return err
		}
		if texts := lint.Find(k, g.Kinds); len(texts) > 0 {
			return fmt.Errorf("kind %s: %s", k.Name, texts[0])
		}
		g.Kinds[i].Tasks = maps.Clone(k.Tasks)
		for name := range k.Tasks {
			if g.Kinds[i].Tasks[name] = g.Tasks[name]; g.Tasks[name] == nil {
				g.Kinds[i].Tasks[name] = failTask
			}
		}
		for _, name := range k.Names {
			if !given && !game.IsTable(&k) {
				g.Join = append(g.Join, k.Name+"/"+name)
			}
		}
		playersCreate := creator.RuleOf(&k).Check(creator.Request{By: creator.QuickPlay}) == nil || route.Has(k.Routes, route.Create)
		if !given && len(k.Names) == 0 && playersCreate {
			g.Join = append(g.Join, k.Name)
		}
	}
	for _, room := range slices.Concat(g.Join, slices.Collect(maps.Keys(g.Bots))) {
		if !slices.ContainsFunc(g.Kinds, func(k rooms.Kind) bool { return k.Name == kindOf(room) }) {
			return fmt.Errorf("players cannot join %s: the game has no such kind", room)
		}
	}
	if len(g.Join) == 0 && g.Setup == nil {
		return fmt.Errorf("players can join no room of this game: create some in Game.Setup")
	}
	return g.checkIgnore()
}

func failTask(context.Context, rooms.Task) ([]byte, error) {
	return nil, &rooms.TaskError{Text: "roomtest.Fuzz runs no real tasks"}
}
