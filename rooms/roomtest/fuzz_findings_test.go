package roomtest_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

type (
	Punch   struct{}
	EnPrise struct{ Squares string }
)

// blitz is a game of turns with a clock. Its trait is a bug, or something that only looks like one.
type blitz struct {
	rooms.Base
	trait string `cbor:"-"`
	hasty bool   `cbor:"-"`
	state struct {
		Turn, Loser                    rooms.MemberID
		Ends                           time.Time
		Abandoned                      bool
		Secret, Points, Tries, Crashes int
		Notices                        []string
	}
}

func (g *blitz) State() any { return &g.state }

func (g *blitz) Start(r rooms.Room, s rooms.Start) {
	if s.Why == rooms.Created || g.trait == "deals again" {
		g.state.Secret = r.Rand().IntN(1e6)
	} else if g.trait == "announces" {
		g.state.Crashes++
		g.state.Notices = append(g.state.Notices, "the server has restarted")
	}
}

func (g *blitz) Join(r rooms.Room, m rooms.Member, _ []byte) error {
	if g.state.Turn == 0 {
		g.pass(r)
	}
	return nil
}

// pass gives the turn to a connected player, if possible another one.
func (g *blitz) pass(r rooms.Room) {
	last := g.state.Turn
	g.state.Turn = 0
	for m := range r.Members {
		if m.Connected() && (g.state.Turn == 0 || m.ID() != last) {
			g.state.Turn = m.ID()
		}
	}
	g.state.Abandoned, g.state.Ends = g.state.Turn == 0, r.Now().Add(8*time.Second)
	r.SetTimer("turn", 8*time.Second)
}

func (g *blitz) Timer(r rooms.Room, _ string) {
	if g.trait == "loses on time" {
		g.state.Loser = g.state.Turn
	} else {
		g.pass(r)
	}
}

func (g *blitz) punch(r rooms.Room, m rooms.Member, _ Punch) error {
	if g.trait == "counts tries" {
		g.state.Tries++
	}
	if m.ID() != g.state.Turn || g.state.Loser != 0 {
		return rooms.Refuse("not your turn")
	}
	switch g.trait {
	case "throttles":
		if g.hasty = !g.hasty; !g.hasty {
			return rooms.Refuse("too fast")
		}
	case "ranges":
		for g.state.Points = range map[int]bool{1: true, 2: true} {
			break
		}
	case "rewards speed":
		g.state.Points += int(g.state.Ends.Sub(r.Now()).Milliseconds())
	}
	g.pass(r)
	return nil
}

func (g *blitz) take(_ rooms.Room, _ rooms.Member, in EnPrise) (any, error) {
	if in.Squares != "e4d5" {
		return nil, rooms.Refuse("illegal")
	}
	return nil, nil
}

// pausingBlitz stops its clock during an outage, and adds time to think.
type pausingBlitz struct{ blitz }

func (g *pausingBlitz) Recovered(r rooms.Room, down time.Duration) {
	g.state.Ends = g.state.Ends.Add(down + time.Second)
	r.SetTimer("turn", g.state.Ends.Sub(r.Now()))
}

func blitzWith(trait string, d rooms.Durability) roomtest.Game {
	k := rooms.Kind{Name: "blitz", MaxMembers: 2, Durability: d,
		New: func() rooms.Handler { return &blitz{trait: trait} }, Routes: []rooms.Route{rooms.OnInput((*blitz).punch), rooms.OnJoin((*blitz).Join)}}
	if trait == "pauses" {
		k.New, k.Routes = func() rooms.Handler { return new(pausingBlitz) }, []rooms.Route{rooms.OnInput((*pausingBlitz).punch), rooms.OnJoin((*pausingBlitz).Join)}
	}
	return roomtest.Game{Kinds: []rooms.Kind{k}}
}

// fuzzAfter runs Fuzz in a new directory, with a saved script.
func fuzzAfter(t *testing.T, script string, g roomtest.Game) *recorded {
	t.Chdir(t.TempDir())
	dir := filepath.Join("testdata", "limpet-fuzz", t.Name())
	if err := errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(filepath.Join(dir, "a.txt"), []byte("# saved\n"+script), 0o644)); err != nil {
		t.Fatal(err)
	}
	return record(t, func(t roomtest.T) { roomtest.Fuzz(t, g) })
}

// wantFinding checks that a failure contains want, or that there is none if want is "".
func wantFinding(t *testing.T, got *recorded, want string) {
	t.Helper()
	if !strings.Contains(got.failure, want) || (got.failure == "") != (want == "") {
		t.Errorf("want the failure %q, got: %s", want, got.failure)
	}
}

var everySecond = rooms.Checkpoint(time.Second)

func TestFuzzFindsFailoversThatDecideGames(t *testing.T) {
	for _, d := range []rooms.Durability{everySecond, rooms.Journal()} {
		for trait, want := range map[string]string{"": "State.Abandoned is true with the crash", "loses on time": "crash blitz State.Loser"} {
			g := blitzWith(trait, d)
			if !testing.Short() {
				wantFinding(t, fuzzAfter(t, "", g), "")
			}
			g.Setup = roomtest.ExposeCrashes
			g.Ignore = map[string]string{"crash blitz State.Turn": "it only follows", "crash blitz input": "so does this", "restart": "and this"}
			wantFinding(t, fuzzAfter(t, "", g), want)
			wantFinding(t, record(t, func(t roomtest.T) { roomtest.Fuzz(t, g) }), ".txt fails")
		}
	}
}

func TestFuzzComparesCrashes(t *testing.T) {
	traits := map[string]string{"deals again": "crash blitz State.Secret", "pauses": ""}
	if !testing.Short() {
		for _, harmless := range []string{"announces", "throttles", "ranges", "rewards speed"} {
			traits[harmless] = ""
		}
	}
	for trait, want := range traits {
		wantFinding(t, fuzzAfter(t, "", blitzWith(trait, everySecond)), want)
	}
}

// clerkOfIDs keeps the ID of the last request, which follows its room's epoch.
type clerkOfIDs struct {
	rooms.Base
	state struct{ Last rooms.ResponseID }
}

func (u *clerkOfIDs) State() any { return &u.state }

func (u *clerkOfIDs) punch(r rooms.Room, _ rooms.Member, _ Punch) (any, error) {
	u.state.Last = rooms.Defer(r)
	return nil, rooms.Respond(r, u.state.Last, nil, nil)
}

func TestFuzzComparesNoIDsAfterAReload(t *testing.T) {
	g := roomtest.Game{Join: []string{"clerk"}, Kinds: []rooms.Kind{{
		Name: "clerk", PerUser: true, New: func() rooms.Handler { return new(clerkOfIDs) }, Routes: []rooms.Route{rooms.OnRequest((*clerkOfIDs).punch)},
	}}}
	const script = "ann join clerk\nfailover clerk\nann leave clerk\nwait 1h\nann join clerk\nann request clerk {\"type\":\"Punch\"}"
	wantFinding(t, fuzzAfter(t, script, g), "")
}

// A room holds back what it tells a player until that is durable.
func TestFuzzSeesRefusalsThatAreHeldBack(t *testing.T) {
	for _, d := range []rooms.Durability{everySecond, rooms.Journal()} {
		g := blitzWith("counts tries", d)
		wantFinding(t, fuzzAfter(t, "", g), `"refusal blitz Punch State.Tries"`)

		g = blitzWith("", d)
		g.Kinds[0].Routes = []rooms.Route{rooms.OnRequest(func(g *blitz, _ rooms.Room, _ rooms.Member, _ EnPrise) (any, error) {
			g.state.Tries++
			return nil, rooms.Refuse("illegal")
		}), rooms.OnJoin((*blitz).Join)}
		wantFinding(t, fuzzAfter(t, "", g), `"refusal blitz EnPrise State.Tries"`)
	}
}

func TestFuzzFindingsFailUnlessIgnored(t *testing.T) {
	const refusal, unreached = `"refusal blitz Punch State.Tries"`, `"unreached blitz EnPrise": refused`
	g := blitzWith("counts tries", everySecond)
	k := &g.Kinds[0]
	k.Routes = append(k.Routes, rooms.OnRequest((*blitz).take))
	wantFinding(t, fuzzAfter(t, "", g), refusal)

	g.Ignore = map[string]string{"refusal blitz Punch": "it counts tries"}
	wantFinding(t, fuzzAfter(t, "ann join blitz\nann request blitz {\"type\":\"EnPrise\",\"Squares\":\"e4d5\"}", g), "")
	if !testing.Short() {
		wantFinding(t, fuzzAfter(t, "", g), unreached)
	}
	for name, want := range map[string]string{"refusal blitz Pun": refusal, "refusals": "must begin with"} {
		g.Ignore = map[string]string{name: "a typo"}
		wantFinding(t, fuzzAfter(t, "", g), want)
	}
	g.Ignore = map[string]string{"refusal": ""}
	wantFinding(t, fuzzAfter(t, "", g), "needs a reason")
}

// ledgerRoom appends each input to a list, within its limits.
type ledgerRoom struct {
	rooms.Base
	line  []byte        `cbor:"-"`
	limit int           `cbor:"-"`
	pause time.Duration `cbor:"-"`
	Lines []string
	Next  time.Time
}

func (g *ledgerRoom) State() any { return g }

func (g *ledgerRoom) Input(r rooms.Room, _ rooms.Member, _ []byte) error {
	if len(g.Lines) < g.limit && !r.Now().Before(g.Next) {
		g.Lines, g.Next = append(g.Lines, string(g.line)), r.Now().Add(g.pause)
	}
	return nil
}

func TestFuzzTellsCapsFromGrowth(t *testing.T) {
	game := func(lineBytes, limit int, pause time.Duration) roomtest.Game {
		return roomtest.Game{Kinds: []rooms.Kind{rooms.Kind{Name: "log", New: func() rooms.Handler {
			return &ledgerRoom{line: bytes.Repeat([]byte("x"), lineBytes), limit: limit, pause: pause}
		}, Routes: []rooms.Route{rooms.OnInput((*ledgerRoom).Input)}}}}
	}
	const flood = "ann join log\nann flood-input log x"
	endless := game(500, 1<<30, 0)
	wantFinding(t, fuzzAfter(t, flood, endless), `"growth log"`)
	wantFinding(t, fuzzAfter(t, "", game(8000, 1<<30, 100*time.Millisecond)), " stream-input log")
	if !testing.Short() {
		wantFinding(t, fuzzAfter(t, flood, game(4, 40_000, 0)), "")
		endless.Ignore = map[string]string{"growth log": "only the staff can write"}
		wantFinding(t, fuzzAfter(t, flood, endless), "")
	}
}

// benchRoom has room for only two, whatever its creator chooses.
type benchRoom struct {
	rooms.Base
	Seats [2]rooms.MemberID
}

func (g *benchRoom) State() any { return g }

func (g *benchRoom) create(r rooms.Room, settings struct{ Seats int }) error {
	return rooms.SetMaxMembers(r, settings.Seats)
}

func (g *benchRoom) Join(r rooms.Room, m rooms.Member, _ []byte) error {
	g.Seats[r.Len()-1] = m.ID()
	return nil
}

func TestFuzzCreatesRoomsWithSettings(t *testing.T) {
	kind := rooms.Kind{Name: "bench", New: func() rooms.Handler { return new(benchRoom) }, CreatedBy: rooms.Backend,
		Routes: []rooms.Route{rooms.OnCreate((*benchRoom).create), rooms.OnJoin((*benchRoom).Join)}}
	got := fuzzAfter(t, "", roomtest.Game{Kinds: []rooms.Kind{kind}})
	wantFinding(t, got, ` create bench {"settings":{"Seats":`)
	wantFinding(t, got, "index out of range [2]")
}

// breeder creates a room for each input: by a rematch, or by a message.
type breeder struct {
	rooms.Base
	Children int
}

var breederRoutes = []rooms.Route{rooms.OnInput((*breeder).Input), rooms.OnMessage((*breeder).Receive)}

func (g *breeder) State() any { return g }

func (*breeder) Receive(rooms.Room, string, []byte) ([]byte, error) { return nil, nil }

func (g *breeder) Input(r rooms.Room, m rooms.Member, data []byte) error {
	g.Children++
	switch string(data) { // the test counts the rooms
	case "rematch":
		_ = rooms.Transfer(r, rooms.To{Kind: r.Kind()}, m)
	case "send":
		_ = rooms.Send(r, fmt.Sprint("breeder/child", g.Children), data)
	}
	return nil
}

func TestFloodThatCreatesRoomsEnds(t *testing.T) {
	kind := rooms.Kind{Name: "breeder", New: func() rooms.Handler { return new(breeder) }, Routes: breederRoutes, CreatedBy: rooms.Clients | rooms.Rooms}
	count := func(w *roomtest.World) error { return fmt.Errorf("%d rooms", len(w.Rooms("breeder"))) }
	for input, want := range map[string]string{"rematch": "AtRest: 2 rooms", "send": "AtRest: 33 rooms"} {
		wantFinding(t, fuzzAfter(t, "ann join breeder\nann flood-input breeder "+input, roomtest.Game{Kinds: []rooms.Kind{kind}, AtRest: count}), want)
	}
}

type courtier struct {
	rooms.Base
	to string `cbor:"-"`
}

func (c *courtier) punch(r rooms.Room, _ rooms.Member, in Punch) error {
	return rooms.Send(r, c.to, in)
}

func TestFuzzTellsAMissingKindFromAMissingRoom(t *testing.T) {
	for to, want := range map[string]string{"wins.shard/1": "Game.Kinds has no kind wins.shard", "court/other": "a route of rooms.OnFailure"} {
		kind := rooms.Kind{Name: "court", New: func() rooms.Handler { return &courtier{to: to} }, Routes: []rooms.Route{rooms.OnInput((*courtier).punch)}}
		wantFinding(t, fuzzAfter(t, "ann join court\nann input court {\"type\":\"Punch\"}", roomtest.Game{Kinds: []rooms.Kind{kind}}), want)
	}
}
