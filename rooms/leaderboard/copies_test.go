package leaderboard_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/leaderboard"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

func (w *world) runningShards() int {
	return len(slices.DeleteFunc(w.Rooms("wins.shard"), func(rt *roomtest.Room) bool { return !rt.Loaded() }))
}

func TestSmallBoardIsOneRoom(t *testing.T) {
	w := newWorld(t, leaderboard.Config{Shards: 128})
	for i, user := range strings.Fields("a b c d e f") {
		w.submit(user, int64(i))
	}
	for _, after := range []func(){func() {}, w.Crash, func() { w.Advance(time.Hour) }} {
		after()
		w.Advance(5 * time.Second)
		w.expect(query{Around: "c", Above: 1, Below: 1}, "3:D=3 4:C=2 5:B=1")
		if stored := len(w.Rooms("wins.shard")); stored > 6 || w.runningShards() > 0 {
			t.Fatalf("%d shards exist, and %d run", stored, w.runningShards())
		}
	}
}

// Each query follows a confirmed change at once, while the copies were complete before it.
func TestCopiesHaveEveryConfirmedChange(t *testing.T) {
	w := newWorld(t, leaderboard.Config{Shards: 1, Top: 1})
	w.submit("a", 9)
	w.submit("b", 1)
	for _, c := range []struct {
		change any
		want   string
	}{
		{score{User: "b", Score: 2}, "1:A=9 2:B=2"},
		{leaderboard.Rename{User: "b", Name: "Bo"}, "1:A=9 2:Bo=2"},
		{leaderboard.Remove{User: "b"}, "1:A=9"},
	} {
		w.Advance(time.Minute)
		w.SetLatency(time.Second)
		w.send(w.board.Shard("b"), c.change)
		w.Advance(time.Second + time.Millisecond) // the shard has it, and the main room does not know
		sender := w.Room("game/one").Handler().(*game)
		w.Advance(time.Second)
		if len(sender.state.Outcomes) > 0 {
			t.Errorf("%+v is confirmed before the main room has responded", c.change)
		}
		w.Crash()
		w.Advance(time.Minute)
		w.SetLatency(0)
		if got := w.Room("game/one").Handler().(*game).state.Outcomes; !slices.Contains(got, "") {
			t.Errorf("%+v has the outcomes %q", c.change, got)
		}
		w.Room("game/one").Handler().(*game).state.Outcomes = nil
		w.expect(query{Top: 5}, c.want)
	}
	w.Advance(time.Minute)
	w.submit("c", 3)
	w.expect(query{Top: 5}, "1:A=9 2:C=3")
}

func TestShardOutgrowsItsCopy(t *testing.T) {
	w := newWorld(t, leaderboard.Config{Shards: 1, Top: 1})
	for i := range 100 {
		user := fmt.Sprintf("%060d", i)
		w.submit(user, int64(-i))
		if res := w.ask(query{Around: user}); res.Players != i+1 || res.Entries[0].Rank != i+1 {
			t.Fatalf("user %d has %+v", i, res)
		}
		w.Advance(time.Second)
	}
	if w.Advance(time.Minute); w.runningShards() != 1 {
		t.Error("a large shard is unloaded between queries")
	}
}

func TestScoreInALookup(t *testing.T) {
	w := newWorld(t, leaderboard.Config{})
	w.Advance(time.Second)
	w.read = func(ctx context.Context, a rooms.Applicant) {
		if err := a.Lookup(ctx, w.board.Shard("a"), score{User: "a", Name: "A", Score: 1}, nil); err != nil {
			t.Error(err)
		}
	}
	w.Join("reader/one", "ann", nil).Leave()
	w.Advance(time.Second)
	w.expect(query{Top: 1}, "1:A=1")
}
