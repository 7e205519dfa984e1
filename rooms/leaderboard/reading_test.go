package leaderboard

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

func wantTop(t *testing.T, w *roomtest.World, b *Board, user string) {
	t.Helper()
	s := &w.Room(b.Room()).Handler().(*front).state
	if len(s.Top.Entries) != 1 || s.Top.Entries[0].User != user || len(s.Jobs) > 0 {
		t.Errorf("the top is %+v, with %d jobs; want %s", s.Top.Entries, len(s.Jobs), user)
	}
}

func TestRefreshThat013HasBegunStartsAgain(t *testing.T) {
	b, file := New(Config{Name: "wins", Shards: 1, Top: 1}), filepath.Join(t.TempDir(), "export")
	if err := os.WriteFile(file, []byte(`
{"room":"wins/main","state_version":0,"saved":"2030-01-01T00:00:00Z","state":{"Top":{"Season":{"number":1}},"Size":1,"Refreshing":true,"InRound":1,"Next":1,"ProbeBytes":136,
	"Jobs":[{"Err":"busy","Search":{"Query":{"season":1,"top":1,"below":1},"Counting":true,"Depth":8,"Round":{"Below":{"Hits":[{"k":[-9,1,0],"u":"gone"}]}}}}]}}
{"room":"wins.shard/0","state_version":0,"saved":"2030-01-01T00:00:00Z","state":{"Layout":"1 shards, no seasons","Reported":true,
	"Scores":{"Users":["ann"],"Names":[""],"Seasons":[{"Number":1,"Scores":[3],"At":[1]}]}}}`), 0o600); err != nil {
		t.Fatal(err)
	}
	w := roomtest.LoadWorld(t, file, b.Kinds()...)
	w.Advance(time.Millisecond)
	wantTop(t, w, b, "ann")
}

func TestSlowReadingIsReplaced(t *testing.T) {
	b := New(Config{Name: "wins", Shards: 1, Top: 1})
	w := roomtest.NewWorld(t, b.Kinds()...)
	main := w.Room(b.Room())
	w.Advance(time.Second)
	if _, err := main.Command(Score{User: "ann", Score: 1}); err != nil {
		t.Fatal(err)
	}
	w.Advance(time.Millisecond)
	if _, err := main.Command(Score{User: "bob", Score: 2}); err != nil {
		t.Fatal(err)
	}
	w.SetLatency(time.Hour) // for the refresh that is waiting for its turn
	w.Advance(time.Second)
	w.SetLatency(0)

	f := main.Handler().(*front)
	if _, err := f.searched(nil, "", searched{Began: f.reading.began - 1}); err != nil || len(f.state.Jobs) != 1 {
		t.Errorf("after the outcome of an earlier reading: %d jobs, %v", len(f.state.Jobs), err)
	}
	w.Advance(retryInterval)
	wantTop(t, w, b, "bob")
}

// A query waits for as long as a shard is away.
func TestReadingThatTimesOutReportsNothing(t *testing.T) {
	b := New(Config{Name: "wins", Shards: 2})
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	g := reading{board: b, copies: newCopies(), searches: []search{b.plan(Query{Top: 1})}, responses: make([]rooms.ResponseID, 1)}
	g.run(ctx, route.Concurrently(func(ctx context.Context, to string, msg, _ any) error {
		if to == b.Room() {
			t.Errorf("the main room gets %s", msg)
		}
		return ctx.Err()
	}))
}
