package rooms

import (
	"crypto/sha256"
	"encoding/base32"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	api "github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/leaderboard"
)

// Board is the leaderboard of the benchmark. It has the default number of shards, whatever the number of players.
var Board = leaderboard.New(leaderboard.Config{Name: "board", Mode: leaderboard.Latest})

// Leaderboard returns the kinds of the benchmark of leaderboards.
func Leaderboard() []api.Kind {
	kinds := Board.Kinds()
	kinds[1].Routes = append(kinds[1].Routes, api.OnCommand(fill))
	return append(kinds, api.Kind{
		Name: "game", New: func() api.Handler { return new(scorer) }, Durability: api.Journal(), EmptyAfter: time.Hour,
		Routes: []api.Route{api.OnCommand((*scorer).start), api.OnReply((*scorer).scored), api.OnReply((*scorer).ranked)},
	})
}

const maxScore = 1_000_000

// BoardUser returns the ID of the nth player, which looks like a guest's.
func BoardUser(n int) string {
	sum := sha256.Sum256([]byte(strconv.Itoa(n)))
	return "guest~" + strings.ToLower(base32.StdEncoding.EncodeToString(sum[:15]))
}

// Fill is a command that adds players to an empty shard. Steps holds the differences between their numbers.
type Fill struct{ Steps []int }

// fill writes a shard's state directly, because a million messages would take minutes.
func fill(h api.Handler, r api.Room, in Fill) (any, error) {
	n := 0
	var users, names []string
	var scores, at []int64
	for _, step := range in.Steps {
		n += step
		users, names = append(users, BoardUser(n)), append(names, fmt.Sprint("Player", n))
		scores, at = append(scores, rand.Int64N(maxScore)), append(at, 1+rand.Int64N(1e9))
	}
	type object = map[string]any
	season := object{"Number": 1, "Base": r.Now().UnixMilli() - 1e9, "Scores": scores, "At": at}
	state, err := json.Marshal(object{"Scores": object{"Users": users, "Names": names, "Seasons": []object{season}}})
	if err == nil {
		err = json.Unmarshal(state, h.(api.Stateful).State())
	}
	h.(api.Starter).Start(r, api.Start{Why: api.Restored})
	return nil, err
}

// BoardRun is a command that makes a room update the scores of random players, or ask for their ranks. If For is 0, it
// only asks for the BoardStatus.
type BoardRun struct {
	Players int
	Ranks   bool
	For     time.Duration
	Every   time.Duration // between calls, whether or not the earlier ones have finished
	Window  int           // calls in flight, if Every is 0
}

// BoardStatus is the response to a BoardRun.
type BoardStatus struct {
	Running bool
	Done    int
	Took    []time.Duration // from Send until Reply, if the run has an Every
	Err     string
}

// scorer makes the calls of a BoardRun. It reads the system clock, and does not survive a restart.
type scorer struct {
	api.Base
	run    BoardRun               `cbor:"-"`
	until  time.Time              `cbor:"-"`
	sent   map[string][]time.Time `cbor:"-"` // by player
	status BoardStatus            `cbor:"-"`
}

func (g *scorer) start(r api.Room, run BoardRun) (BoardStatus, error) {
	if run.For > 0 {
		*g = scorer{run: run, until: time.Now().Add(run.For), sent: map[string][]time.Time{}}
		for range max(1, run.Window) {
			g.Timer(r, "call")
		}
	}
	g.status.Running = len(g.sent) > 0 || time.Now().Before(g.until)
	return g.status, nil
}

// Timer makes a call.
func (g *scorer) Timer(r api.Room, name string) {
	if !time.Now().Before(g.until) {
		return
	}
	if g.run.Every > 0 {
		r.SetTimer(name, g.run.Every)
	}
	var err error
	user, now := BoardUser(rand.IntN(g.run.Players)), time.Now()
	if g.run.Ranks {
		err = api.Send(r, Board.Room(), leaderboard.Query{Around: user})
	} else {
		err = Board.Submit(r, leaderboard.Score{User: user, Score: rand.Int64N(maxScore)})
	}
	if g.sent[user] = append(g.sent[user], now); err != nil {
		g.finish(r, user, err)
	}
}

func (g *scorer) scored(r api.Room, _ string, s leaderboard.Score, _ any, err error) {
	g.finish(r, s.User, err)
}

func (g *scorer) ranked(r api.Room, _ string, q leaderboard.Query, res leaderboard.Result, err error) {
	if err == nil && (len(res.Entries) != 1 || res.Players != g.run.Players) {
		err = fmt.Errorf("%s has %d entries among %d players", q.Around, len(res.Entries), res.Players)
	}
	g.finish(r, q.Around, err)
}

func (g *scorer) finish(r api.Room, user string, err error) {
	sent := g.sent[user][0]
	if g.sent[user] = g.sent[user][1:]; len(g.sent[user]) == 0 {
		delete(g.sent, user)
	}
	switch g.status.Done++; {
	case err != nil:
		g.status.Err = err.Error()
	case g.run.Every > 0:
		g.status.Took = append(g.status.Took, time.Since(sent))
	default:
		g.Timer(r, "call")
	}
}
