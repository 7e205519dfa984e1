package leaderboard_test

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/leaderboard"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

type (
	score = leaderboard.Score
	query = leaderboard.Query
	entry = leaderboard.Entry
)

// Relay is a command that makes the game send a message.
type Relay struct {
	To  string
	Msg json.RawMessage
}

// game is a room that uses a board.
type game struct {
	rooms.Base
	state struct{ Outcomes []string }
}

func (g *game) State() any { return &g.state }

func (g *game) relay(r rooms.Room, in Relay) (any, error) {
	return nil, rooms.Send(r, in.To, []byte(in.Msg))
}

func (g *game) Reply(_ rooms.Room, _ string, _ []byte, reply []byte, err error) {
	if err != nil {
		reply = []byte(err.Error())
	}
	g.state.Outcomes = append(g.state.Outcomes, string(reply))
}

// world holds a board, a game and a page.
type world struct {
	*roomtest.World
	t     *testing.T
	board *leaderboard.Board
	page  *roomtest.Player
	read  func(context.Context, rooms.Applicant) // runs in the Admit of "reader"
}

var start = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC) // of a roomtest.World

func newWorld(t *testing.T, c leaderboard.Config) *world {
	c.Name, c.Shards = "wins", cmp.Or(c.Shards, 4)
	w := &world{t: t, board: leaderboard.New(c)}
	w.World = roomtest.NewWorld(t, append(w.board.Kinds(), rooms.Kind{
		Name: "game", New: func() rooms.Handler { return new(game) }, Routes: []rooms.Route{rooms.OnCommand((*game).relay), rooms.OnReply((*game).Reply)},
	}, rooms.Kind{
		Name: "reader", New: func() rooms.Handler { return rooms.Base{} },
		Routes: []rooms.Route{rooms.OnAdmit(func(ctx context.Context, a rooms.Applicant) ([]byte, error) { w.read(ctx, a); return nil, nil },
			func(rooms.Base, rooms.Room, rooms.Member, []byte, []byte) error { return nil })},
	})...)
	w.page = w.Join(w.board.Room(), "ann", nil)
	return w
}

// send sends a message from the game, and returns the reply or the error, if that has arrived.
func (w *world) send(to string, msg any) string {
	w.t.Helper()
	data, err := rooms.Encode(msg)
	if err != nil {
		w.t.Fatal(err)
	}
	rt := w.Room("game/one")
	if _, err := rt.Command(Relay{to, data}); err != nil {
		w.t.Fatal(err)
	}
	g := rt.Handler().(*game)
	defer func() { g.state.Outcomes = nil }()
	return strings.Join(g.state.Outcomes, "")
}

// submit sends a score, a millisecond after the previous one.
func (w *world) submit(user string, n int64) string {
	w.t.Helper()
	w.Advance(time.Millisecond)
	return w.send(w.board.Shard(user), score{User: user, Name: strings.ToUpper(user), Score: n})
}

// ask returns the answer to q, which must be the same for a page, a room and Read.
func (w *world) ask(q query) (res leaderboard.Result) {
	w.t.Helper()
	response, err := w.page.Request(q)
	if err != nil {
		w.t.Fatalf("%+v: %v", q, err)
	}
	if response.JSON(&res); w.send(w.board.Room(), q) != response.String() {
		w.t.Errorf("%+v: a room does not get %s", q, response)
	}
	w.read = func(ctx context.Context, a rooms.Applicant) {
		if read, err := w.board.Read(ctx, a.Lookup, q); err != nil || !reflect.DeepEqual(read, res) {
			w.t.Errorf("%+v: Read returns %v, %v; want %v", q, read, err, res)
		}
	}
	w.Join("reader/one", "ann", nil).Leave()
	return res
}

func brief(entries []entry) string {
	var parts []string
	for _, e := range entries {
		parts = append(parts, fmt.Sprintf("%d:%s=%d", e.Rank, e.Name, e.Score))
	}
	return strings.Join(parts, " ")
}

func (w *world) expect(q query, want string) {
	w.t.Helper()
	if got := brief(w.ask(q).Entries); got != want {
		w.t.Errorf("%+v: got %q, want %q", q, got, want)
	}
}

func (w *world) expectLive(want string) {
	w.t.Helper()
	w.Advance(600 * time.Millisecond)
	var top leaderboard.Top
	if w.page.Sees(&top); brief(top.Entries) != want {
		w.t.Errorf("the page sees %q, want %q", brief(top.Entries), want)
	}
}

// tellAll sends a command to all of the board's rooms, as the cluster does, and returns the responses that are not null.
func (w *world) tellAll(command any) (responses []string) {
	w.t.Helper()
	for _, rt := range append(w.Rooms("wins.shard"), w.Rooms("wins")...) {
		response, err := rt.Command(command)
		if _, export := command.(rooms.UserExport); err != nil && (!export || rt.ID() != w.board.Room()) {
			w.t.Fatal(err)
		}
		if len(response) > 0 && string(response) != "null" {
			responses = append(responses, string(response))
		}
	}
	return responses
}

func TestModes(t *testing.T) {
	for want, c := range map[string]leaderboard.Config{
		"1:ANN=7 2:BOB=4":  {},
		"1:ANN=-2 2:BOB=4": {Ascending: true},
		"1:BOB=4 2:ANN=3":  {Mode: leaderboard.Latest},
		"1:ANN=8 2:BOB=4":  {Mode: leaderboard.Sum},
	} {
		w := newWorld(t, c)
		w.submit("ann", -2)
		w.submit("ann", 7)
		w.submit("bob", 4)
		w.submit("ann", 3)
		w.expect(query{Top: 5}, want)
		w.expectLive(want)
	}
}

func TestRanksEqualASortedList(t *testing.T) {
	for _, shards := range []int{1, 7} {
		w, rng := newWorld(t, leaderboard.Config{Mode: leaderboard.Sum, Shards: shards}), rand.New(rand.NewPCG(1, 2))
		all := map[string]entry{}
		for i := range 400 {
			user, n := fmt.Sprint("u", rng.IntN(130)), 1+rng.Int64N(3)
			if w.submit(user, n); i%100 == 0 {
				w.Crash()
			}
			all[user] = entry{User: user, Name: strings.ToUpper(user), Score: all[user].Score + n, At: w.Now()}
		}
		list := slices.SortedFunc(maps.Values(all), func(a, b entry) int { return cmp.Or(cmp.Compare(b.Score, a.Score), a.At.Compare(b.At)) })
		var friends []string
		for i := range list {
			if list[i].Rank = i + 1; i < 100 {
				friends = append(friends, list[i].User)
			}
		}
		check := func(q query, want []entry) {
			if got := w.ask(q); !slices.Equal(got.Entries, want) || got.Players != len(list) {
				t.Fatalf("%+v: got %s of %d, want %s of %d", q, brief(got.Entries), got.Players, brief(want), len(list))
			}
		}
		check(query{Top: 100}, list[:100])
		check(query{Users: friends}, list[:100])
		check(query{Users: []string{list[70].User, "stranger", list[3].User, list[3].User}}, []entry{list[3], list[70]})
		check(query{Users: []string{}}, nil)
		check(query{Around: "stranger", Above: 3, Below: 3}, nil)
		for _, i := range []int{0, 1, 17, 60, len(list) - 1} {
			above, below := rng.IntN(30), rng.IntN(30)
			check(query{Around: list[i].User, Above: above, Below: below}, list[max(0, i-above):min(len(list), i+below+1)])
		}
	}
}

// A shard first returns only a few neighbors.
func TestNeighborsFromOneShard(t *testing.T) {
	w := newWorld(t, leaderboard.Config{Shards: 16, Top: 12})
	var users []string
	for i := 0; len(users) < 30; i++ {
		if user := fmt.Sprint("u", i); w.board.Shard(user) == "wins.shard/3" || len(users) >= 25 {
			users = append(users, user)
			w.submit(user, int64(-len(users)))
		}
	}
	for _, q := range []query{{Top: 25}, {Around: users[24], Above: 24}, {Around: users[0], Below: 24}} {
		if got := w.ask(q).Entries; !slices.EqualFunc(got, users[:25], func(e entry, user string) bool { return e.User == user }) {
			t.Errorf("%+v: got %s", q, brief(got))
		}
	}
}

func TestTiesAreStable(t *testing.T) {
	w := newWorld(t, leaderboard.Config{Mode: leaderboard.Latest})
	for _, user := range []string{"cyd", "ann", "bob", "cyd"} { // an equal score keeps its time
		w.submit(user, 5)
	}
	w.expect(query{Top: 3}, "1:CYD=5 2:ANN=5 3:BOB=5")
	for i := range 20 { // in one millisecond
		user := fmt.Sprint("u", i)
		w.send(w.board.Shard(user), score{User: user, Name: user, Score: 1})
	}
	before := w.ask(query{Top: 100}).Entries[3:]
	w.send(w.board.Shard("ann"), leaderboard.Remove{User: "ann"})
	w.submit("ann", 5)
	w.Crash()
	w.expect(query{Around: before[0].User, Below: 50}, brief(before))
}

func TestScoreThatChangesDuringAQueryIsCountedOnce(t *testing.T) {
	w := newWorld(t, leaderboard.Config{})
	w.submit("ann", 1)
	w.SetLatency(10 * time.Millisecond)
	var res leaderboard.Result
	w.Go(func() {
		response, _ := w.page.Request(query{Above: 1, Below: 1})
		response.JSON(&res)
	})
	w.Advance(5 * time.Millisecond)
	w.submit("ann", 2)
	if w.Advance(time.Second); len(res.Entries) != 1 || res.Entries[0].Rank != 1 {
		t.Errorf("the only player sees %s", brief(res.Entries))
	}
}

func TestScoresAndQueriesSurviveCrashes(t *testing.T) {
	w := newWorld(t, leaderboard.Config{Mode: leaderboard.Sum})
	w.SetLatency(10 * time.Millisecond)
	answers := 0
	w.Go(func() {
		for ; answers < 3; answers++ {
			if _, err := w.page.Request(query{Top: 3}); err != nil {
				t.Error(err)
			}
		}
	})
	for range 20 {
		w.submit("ann", 1)
		if _, err := w.Room(w.board.Room()).Command(score{User: "bob", Name: "BOB", Score: 2}); err != nil {
			t.Fatal(err)
		}
		w.Advance(11 * time.Millisecond)
		w.Crash()
	}
	w.Advance(10 * time.Second)
	if w.expectLive("1:BOB=40 2:ANN=20"); answers != 3 {
		t.Errorf("%d of 3 queries were answered", answers)
	}
}

func TestTopIsLive(t *testing.T) {
	w := newWorld(t, leaderboard.Config{Top: 2, Mode: leaderboard.Latest, Shards: 1})
	w.submit("ann", 3)
	w.submit("bob", 2)
	w.submit("cyd", 1)
	w.expectLive("1:ANN=3 2:BOB=2")
	w.submit("ann", 0)
	w.expectLive("1:BOB=2 2:CYD=1")
	w.Advance(time.Hour) // the shard unloads
	w.send(w.board.Shard("cyd"), leaderboard.Rename{User: "cyd", Name: "Sid"})
	w.expectLive("1:BOB=2 2:Sid=1")
	if _, err := w.Room(w.board.Room()).Command(leaderboard.Remove{User: "bob"}); err != nil {
		t.Fatal(err)
	}
	w.expectLive("1:Sid=1 2:ANN=0")
	w.page = w.Room(w.board.Room()).Spectate("", nil)
	w.submit("bob", 9)
	w.expectLive("1:BOB=9 2:Sid=1")
}

func TestSeasons(t *testing.T) {
	w := newWorld(t, leaderboard.Config{Mode: leaderboard.Sum, Seasons: leaderboard.Seasons{Start: start, Every: time.Hour, Keep: 2}})
	w.submit("ann", 1)
	w.Advance(start.Add(time.Hour - 2*time.Millisecond).Sub(w.Now()))
	w.submit("bob", 2) // in the last millisecond
	w.Advance(time.Millisecond)
	var top leaderboard.Top
	if w.page.Sees(&top); top.Season.Number != 2 || len(top.Entries) > 0 || !top.Season.Ends.Equal(start.Add(2*time.Hour)) {
		t.Errorf("at the end of the season, the page sees %+v", top)
	}
	w.submit("ann", 5)
	w.expectLive("1:ANN=5")
	w.expect(query{Season: -1, Top: 5}, "1:BOB=2 2:ANN=1")
	w.Advance(time.Hour)
	w.expect(query{Top: 5}, "")
	w.submit("cyd", 1)
	w.expect(query{Season: 1, Around: "ann"}, "2:ANN=1")
	w.Advance(time.Hour)
	if _, err := w.page.Request(query{Season: 1, Top: 5}); fmt.Sprint(err) != "refused: no such season: the board has seasons 2 to 4" {
		t.Errorf("a season that is no longer kept: %v", err)
	}
	for i := 0; len(w.tellAll(rooms.UserExport{User: "bob"})) > 0; i++ {
		if w.submit(fmt.Sprint("u", i), 1); i == 100 {
			t.Fatal("season 1 is still stored")
		}
	}
	w.expect(query{Season: -2, Top: 5}, "1:ANN=5")
}

func TestMonthsFollowTheCalendar(t *testing.T) {
	tokyo := time.FixedZone("JST", 9*3600)
	at := func(month time.Month, day int) time.Time { return time.Date(2030, month, day, 4, 0, 0, 0, tokyo) }
	b := leaderboard.New(leaderboard.Config{Name: "wins", Seasons: leaderboard.Seasons{Start: at(11, 1), Months: 2}})
	for now, want := range map[time.Time]int{at(1, 1): 1, at(11, 1): 1, at(13, 1).Add(-1): 1, at(13, 1): 2, at(14, 28): 2, at(15, 1): 3} {
		if s := b.Season(now.UTC()); s.Number != want || !s.Ends.Equal(at(time.Month(11+2*want), 1)) {
			t.Errorf("%s is in %+v, want season %d", now, s, want)
		}
	}
}

// Read does not know the time, and shards may disagree about it.
func TestReadAtTheEndOfASeason(t *testing.T) {
	b := leaderboard.New(leaderboard.Config{Name: "wins", Shards: 2, Seasons: leaderboard.Seasons{Start: start, Every: time.Hour}})
	res, err := b.Read(t.Context(), func(_ context.Context, to string, msg, reply any) error {
		if data, _ := json.Marshal(msg); to == "wins.shard/0" && !strings.Contains(string(data), `"s":2`) {
			return json.Unmarshal([]byte(`[{"s":1,"p":7}]`), reply)
		}
		return json.Unmarshal([]byte(`[{"s":2}]`), reply)
	}, query{Top: 1})
	if err != nil || res.Season.Number != 2 || res.Players != 0 {
		t.Errorf("got %+v, %v; want an empty season 2", res, err)
	}
}

func TestDeletedUserStaysAway(t *testing.T) {
	w := newWorld(t, leaderboard.Config{Seasons: leaderboard.Seasons{Start: start, Every: time.Hour}})
	for range 2 {
		w.Advance(time.Hour)
		w.submit("bobby", 2)
		w.submit("ann", 1)
	}
	w.expectLive("1:BOBBY=2 2:ANN=1")
	if export := w.tellAll(rooms.UserExport{User: "bobby"}); len(export) != 1 || strings.Count(export[0], `"name":"BOBBY","score":2`) != 2 {
		t.Errorf("the export is %v", export)
	}
	w.SetLatency(time.Second)
	w.submit("bobby", 3)
	w.tellAll(rooms.UserDeleted{User: "bobby"})
	w.tellAll(rooms.UserDeleted{User: "bobby"})
	w.SetLatency(0)
	w.Crash()
	w.Advance(10 * time.Second)
	w.send(w.board.Shard("bobby"), leaderboard.Rename{User: "bobby", Name: "Bobby"})
	w.expectLive("1:ANN=1")
	w.expect(query{Top: 5}, "1:ANN=1")
	w.expect(query{Season: -1, Top: 5}, "1:ANN=1")
	for _, rt := range append(w.Rooms("wins"), w.Rooms("wins.shard")...) {
		if state, err := json.Marshal(rt.Handler().(rooms.Stateful).State()); err != nil || strings.Contains(strings.ToLower(string(state)), "bobby") {
			t.Errorf("%s holds %s, %v", rt.ID(), state, err)
		}
	}
	w.send(w.board.Shard("bobby"), leaderboard.Readmit{User: "bobby"})
	w.submit("bobby", 0)
	w.expectLive("1:ANN=1 2:BOBBY=0")
}

func TestBadInputChangesNothing(t *testing.T) {
	w := newWorld(t, leaderboard.Config{Mode: leaderboard.Sum})
	w.submit("ann", 1<<53-1)
	for want, s := range map[string]score{
		"anonymous": {Score: 1}, "128 bytes": {User: strings.Repeat("x", 129)}, "64 bytes": {User: "ann", Name: strings.Repeat("x", 65)},
		"beyond": {User: "bob", Score: -1 << 63},
	} {
		_, err := w.Room(w.board.Room()).Command(s)
		if got := w.send(w.board.Shard(s.User), s); !strings.Contains(got, want) || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%+v: a room gets %q and the backend %v, want %q", s, got, err, want)
		}
		if _, refused := errors.AsType[*rooms.Refusal](w.board.Submit(nil, s)); !refused {
			t.Errorf("Submit accepts %+v", s)
		}
	}
	if got := w.submit("ann", 1); !strings.Contains(got, "beyond") {
		t.Errorf("a sum that overflows: %q", got)
	}
	for _, rt := range w.Rooms("wins.shard") {
		if rt.ID() != w.board.Shard("bob") && !strings.Contains(w.send(rt.ID(), score{User: "bob"}), "belongs to") {
			t.Errorf("%s takes another shard's user", rt.ID())
		}
		if _, err := rt.TryJoin("ann", nil); err == nil {
			t.Errorf("a player has joined %s", rt.ID())
		}
	}
	for _, request := range []any{
		[]byte(`{"type":"Score","user":"bob","score":1}`), query{Top: 101}, query{Top: -1}, query{Top: 1, Around: "ann"}, query{Top: 1, Above: 1},
		query{Above: 60, Below: 60}, query{Above: 1 << 62, Below: 1 << 62}, query{Users: []string{""}}, query{Season: 2}, query{Season: -1},
	} {
		if _, err := w.page.Request(request); err == nil {
			t.Errorf("a page may send %+v", request)
		}
	}
	w.expect(query{Top: 5}, "1:ANN=9007199254740991")
}

func TestOversizedResultIsRefused(t *testing.T) {
	for _, shards := range []int{1, 4} { // too large for a shard's reply, and for the response
		w := newWorld(t, leaderboard.Config{Shards: shards})
		for i := range 100 {
			user := fmt.Sprint(i, strings.Repeat("<", 120)) // six bytes each in JSON
			w.send(w.board.Shard(user), score{User: user})
		}
		if _, err := w.page.Request(query{Top: 100}); !strings.Contains(fmt.Sprint(err), "ask for fewer") {
			t.Errorf("%d shards: %v", shards, err)
		}
	}
}

func TestQueriesAreLimited(t *testing.T) {
	w := newWorld(t, leaderboard.Config{Shards: 2})
	var friends []string
	for i := range 100 {
		friends = append(friends, fmt.Sprint("u", i))
	}
	w.submit("u0", 1) // so that queries wait for a shard
	w.SetLatency(10 * time.Millisecond)
	const busy = "refused: the leaderboard is busy: try again"
	for range 4 {
		w.Go(func() { _, _ = w.page.Request(query{}) })
	}
	w.Advance(time.Millisecond)
	if _, err := w.page.Request(query{}); fmt.Sprint(err) != busy {
		t.Errorf("a member's fifth query: %v", err)
	}
	outcomes := map[string]int{}
	for i := range 22 {
		page := w.Join(w.board.Room(), fmt.Sprint("page", i), nil)
		w.Go(func() {
			_, err := page.Request(query{Users: friends})
			outcomes[fmt.Sprint(err)]++
		})
	}
	w.Advance(5 * time.Second)
	if want := map[string]int{"<nil>": 20, busy: 2}; !maps.Equal(outcomes, want) {
		t.Errorf("got %v, want %v", outcomes, want)
	}
}

func TestWaitingQueriesShareARound(t *testing.T) {
	w := newWorld(t, leaderboard.Config{})
	const pages = 30
	for i := range pages {
		w.submit(fmt.Sprint("u", i), int64(-i))
	}
	w.SetLatency(10 * time.Millisecond)
	answered := 0
	for i := range pages {
		page := w.Join(w.board.Room(), fmt.Sprint("u", i), nil)
		w.Go(func() {
			var res leaderboard.Result
			response, err := page.Request(query{Below: i % 2})
			if response.JSON(&res); err != nil || res.Entries[0].Rank != i+1 || res.Entries[0].Score != int64(-i) {
				t.Errorf("u%d gets %s, %v", i, response, err)
			}
			answered++
		})
	}
	if w.Advance(200 * time.Millisecond); answered != pages {
		t.Errorf("%d of %d queries were answered within ten round trips", answered, pages)
	}
}

// The probes of this query do not fit in the main room's outbox together.
func TestFriendsOnManyShards(t *testing.T) {
	w := newWorld(t, leaderboard.Config{Shards: 128})
	var friends []string
	for i := range 100 {
		friends = append(friends, fmt.Sprint("u", i))
		w.send(w.board.Shard(friends[i]), score{User: friends[i], Score: int64(-i)})
	}
	var res leaderboard.Result
	response, err := w.page.Request(query{Users: friends})
	if err != nil {
		t.Fatal(err)
	}
	if response.JSON(&res); len(res.Entries) != 100 || res.Entries[99].User != "u99" || res.Entries[99].Rank != 100 {
		t.Errorf("got %s", brief(res.Entries))
	}
}

func TestFullShardRefusesOnlyNewEntries(t *testing.T) {
	w := newWorld(t, leaderboard.Config{Shards: 1, CheckpointBytes: 1 << 10})
	n := 0
	for ; n < 1000 && w.submit(fmt.Sprint("u", n), 1) == ""; n++ {
	}
	if got := w.submit("late", 1); got != "the leaderboard is full" || w.submit("u1", 2) != "" || w.ask(query{Top: 1}).Players != n {
		t.Errorf("after %d users: %q", n, got)
	}
	w.expect(query{Top: 1}, "1:U1=2")
}

func TestInvalidConfigPanics(t *testing.T) {
	for _, c := range []leaderboard.Config{
		{}, {Name: "a", Shards: 257}, {Name: "a", Top: 101}, {Name: "a", Mode: 3}, {Name: "a", CheckpointBytes: 1},
		{Name: "a", Seasons: leaderboard.Seasons{Every: time.Hour}}, {Name: "a", Seasons: leaderboard.Seasons{Start: start, Every: 7}},
		{Name: "a", Seasons: leaderboard.Seasons{Start: start.AddDate(0, 0, 30), Months: 1}},
	} {
		func() {
			defer func() { _ = recover() }()
			leaderboard.New(c)
			t.Errorf("%+v is accepted", c)
		}()
	}
}

func TestAdmitDecidesWhoReads(t *testing.T) {
	w := newWorld(t, leaderboard.Config{Admit: func(_ context.Context, a rooms.Applicant) error {
		if a.User != "ann" {
			return rooms.Refuse("members only")
		}
		return nil
	}})
	w.submit("ann", 3)
	if res := w.ask(query{Top: 1}); len(res.Entries) != 1 {
		t.Errorf("an admitted player reads %+v", res)
	}
	if _, err := w.TryJoin(w.board.Room(), "bob", nil); err == nil || !strings.Contains(err.Error(), "members only") {
		t.Errorf("another player joins: %v", err)
	}
}
