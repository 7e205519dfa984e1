package sim

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/leaderboard"
)

const (
	boardShards = 3
	boardUsers  = 12
	boardTop    = 3
	quitter     = "user-0" // is deleted
)

// boards adds scores to a leaderboard from rooms and from the backend, while a page reads it and a user is deleted. It
// compares the ranks with a sorted list of the users' exports, and those with the sum of the confirmed scores.
type boards struct {
	s     *simulation
	board *leaderboard.Board

	mu    sync.Mutex
	sums  map[string]int64
	ended map[int][]leaderboard.Entry // as the page has first read them
}

func newBoards(s *simulation, _ random) workload {
	return &boards{s: s, sums: map[string]int64{}, ended: map[int][]leaderboard.Entry{}, board: leaderboard.New(leaderboard.Config{
		Name: "board", Mode: leaderboard.Sum, Shards: boardShards, Top: boardTop,
		Seasons: leaderboard.Seasons{Start: s.history.start, Every: 50 * time.Second, Keep: 100},
	})}
}

// scorer submits the scores that it gets as commands.
type scorer struct {
	rooms.Base
	w *boards `cbor:"-"`
}

func (h *scorer) submit(r rooms.Room, s leaderboard.Score) (any, error) {
	return nil, h.w.board.Submit(r, s)
}

func (h *scorer) submitted(_ rooms.Room, _ string, s leaderboard.Score, _ any, err error) {
	if err != nil && s.User != quitter {
		h.w.s.failf(s.User, "its score has failed: %v", err)
	}
}

func (w *boards) kinds(*process) []rooms.Kind {
	all := append(w.board.Kinds(), rooms.Kind{
		Name: "scorer", Names: []string{"a", "b"}, New: func() rooms.Handler { return &scorer{w: w} },
		Routes: []rooms.Route{rooms.OnCommand((*scorer).submit), rooms.OnReply((*scorer).submitted)},
	})
	all[0].Grace, all[1].EmptyAfter = longGrace, 2*time.Second
	return all
}

func (w *boards) run(ctx context.Context, r random) {
	page, err := w.s.newPlayer("fan").open(w.board.Room(), nil, nil, nil)
	if err != nil {
		w.s.failf(w.board.Room(), "join: %v", err)
		return
	}
	defer page.Close()
	var wg sync.WaitGroup
	for _, room := range []string{"scorer/a", "scorer/b", w.board.Room()} {
		r := r.fork()
		wg.Go(func() {
			for n := 0; r.pause(ctx, 0, 3*time.Second); n++ {
				w.submit(r, room, n, fmt.Sprint("user-", r.IntN(boardUsers)))
			}
		})
	}
	deleting := r.fork()
	wg.Go(func() {
		deleting.pause(ctx, 10*time.Second, faultTime)
		for _, room := range append(w.shards(), w.board.Room()) {
			if res := w.s.retry(deleting, http.MethodPost, commandPath(room), "", typed(rooms.UserDeleted{User: quitter})); !res.ok() {
				w.s.failf(room, "the deletion was answered %s", res)
			}
		}
		w.submit(deleting, "scorer/a", -1, quitter)
	})
	for r.pause(ctx, 0, 8*time.Second) && !w.s.failed() {
		w.watch(page)
	}
	wg.Wait()
	w.s.awaitCalm()
	time.Sleep(30 * time.Second) // for the last scores
	if !w.s.failed() {
		w.verify(r, page)
	}
}

func typed(v any) string {
	data, err := rooms.Encode(v)
	if err != nil {
		panic(err)
	}
	return string(data)
}

func (w *boards) shards() (all []string) {
	for i := range boardShards {
		all = append(all, fmt.Sprint("board.shard/", i))
	}
	return all
}

func (w *boards) submit(r random, room string, n int, user string) {
	s := leaderboard.Score{User: user, Name: user, Score: 1 + r.Int64N(3)}
	if res := w.s.retry(r, http.MethodPost, commandPath(room), fmt.Sprint("score-", n), typed(s)); !res.ok() {
		w.s.failf(room, "a score was answered %s", res)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.sums[user] += s.Score
}

func (w *boards) ask(page *tab, q leaderboard.Query) (res leaderboard.Result) {
	ctx, cancel := context.WithTimeout(context.Background(), retryFor)
	defer cancel()
	data, err := page.room.Request(ctx, []byte(typed(q)))
	if err == nil {
		err = json.Unmarshal(data, &res)
	}
	if err != nil {
		w.s.failf(w.board.Room(), "query %+v: %v", q, err)
	}
	return res
}

// watch reads the board during the faults.
func (w *boards) watch(page *tab) {
	res := w.ask(page, leaderboard.Query{Top: boardUsers})
	if !slices.IsSortedFunc(res.Entries, byScore) || len(res.Entries) != res.Players {
		w.s.failf(w.board.Room(), "the top of %d players is %v", res.Players, res.Entries)
	}
	if last := res.Season.Number - 1; last > 0 && w.ended[last] == nil {
		w.ended[last] = w.ask(page, leaderboard.Query{Season: last, Top: boardUsers}).Entries
	}
}

func byScore(a, b leaderboard.Entry) int {
	return cmp.Or(cmp.Compare(b.Score, a.Score), a.At.Compare(b.At))
}

// exports returns the entries of each season, without ranks, and checks their sums.
func (w *boards) exports(r random) map[int][]leaderboard.Entry {
	seasons := map[int][]leaderboard.Entry{}
	w.sums[quitter] = 0
	for user, want := range w.sums {
		var export []struct {
			leaderboard.Entry
			Season leaderboard.Season
		}
		res := w.s.retry(r, http.MethodPost, commandPath(w.board.Shard(user)), "", typed(rooms.UserExport{User: user}))
		if !res.ok() || res.body != "" && json.Unmarshal([]byte(res.body), &export) != nil {
			w.s.failf(user, "its export was answered %s", res)
		}
		var sum int64
		for _, e := range export {
			if e.At.Before(e.Season.Starts) || !e.At.Before(e.Season.Ends) {
				w.s.failf(user, "its score of %s counts for %+v", e.At, e.Season)
			}
			e.User, sum = user, sum+e.Score
			seasons[e.Season.Number] = append(seasons[e.Season.Number], e.Entry)
		}
		if sum != want {
			w.s.failf(user, "its scores add up to %d, want %d", sum, want)
		}
	}
	return seasons
}

func (w *boards) verify(r random, page *tab) {
	seasons := w.exports(r)
	for season, list := range seasons {
		top := w.ask(page, leaderboard.Query{Season: season, Top: boardUsers}).Entries
		place := func(e leaderboard.Entry) int {
			return slices.IndexFunc(top, func(other leaderboard.Entry) bool { return other.User == e.User })
		}
		// The order within a millisecond is arbitrary, but must be the same in every answer.
		slices.SortFunc(list, func(a, b leaderboard.Entry) int { return cmp.Or(byScore(a, b), place(a)-place(b)) })
		for i := range list {
			list[i].Rank = i + 1
		}
		expect := func(what string, got, want []leaderboard.Entry) {
			if !slices.Equal(got, want) {
				w.s.failf(w.board.Room(), "season %d: %s is %v, want %v", season, what, got, want)
			}
		}
		expect("the top", top, list)
		for i, e := range list {
			got := w.ask(page, leaderboard.Query{Season: season, Around: e.User, Above: 1, Below: 2}).Entries
			expect("the neighborhood of "+e.User, got, list[max(0, i-1):min(len(list), i+3)])
		}
		last := list[len(list)-1:]
		expect("a list of friends", w.ask(page, leaderboard.Query{Season: season, Users: []string{quitter, last[0].User}}).Entries, last)
		if before, read := w.ended[season]; read {
			before = slices.DeleteFunc(before, func(e leaderboard.Entry) bool { return e.User == quitter })
			for i := range before {
				before[i].Rank = i + 1
			}
			expect("the result", list, before)
		}
		w.s.count("ranks", len(list))
	}
	w.submit(r, "scorer/b", -1, "user-1")
	var live leaderboard.Top
	var want leaderboard.Result
	if !eventually(10*time.Second, func() bool {
		time.Sleep(time.Second)
		want = w.ask(page, leaderboard.Query{Top: boardTop})
		return page.room.Sees(&live) == nil && live.Season.Number == want.Season.Number &&
			slices.EqualFunc(live.Entries, want.Entries, func(a, b leaderboard.Entry) bool { return a.User == b.User && byScore(a, b) == 0 })
	}) {
		w.s.failf(w.board.Room(), "the page follows %+v, want %+v", live, want)
	}
}
