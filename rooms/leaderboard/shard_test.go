package leaderboard

import (
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
	"github.com/limpet-games/limpet/snapshot"
)

// firstShard is as much of a room as a shard's Start needs.
type firstShard struct{ rooms.Room }

func (firstShard) Name() string    { return "0" }
func (firstShard) Now() time.Time  { return time.Date(2027, 1, 9, 0, 0, 0, 0, time.UTC) }
func (firstShard) UnloadSoon(bool) {}
func (firstShard) InLookup() bool  { return false }

func TestScheduleThatHasNotBegun(t *testing.T) {
	board := func(start time.Time) *Board {
		return New(Config{Name: "wins", Seasons: Seasons{Start: start, Days: 7}})
	}
	now := firstShard{}.Now()
	far, near := &shard{board: board(now.AddDate(3, 0, 0))}, &shard{board: board(now.AddDate(0, 0, -5))}
	if far.CheckProgram(nil, now) == nil || near.CheckProgram(nil, now) != nil {
		t.Error("want only the Start in three years refused")
	}
	near.state.Layout = far.board.layout()
	if near.Start(firstShard{}, rooms.Start{Why: rooms.Restored}); near.state.Layout != near.board.layout() {
		t.Errorf("the shard has kept %q", near.state.Layout)
	}
	if far.board.mayReplace(near.board.layout(), now) {
		t.Error("a schedule that has begun may be replaced")
	}
}

func TestChangedLayoutStopsAShard(t *testing.T) {
	s := &shard{board: New(Config{Name: "wins", Shards: 8})}
	s.state.Layout = "4 shards, no seasons"
	defer func() {
		if text := fmt.Sprint(recover()); !strings.Contains(text, `has scores for "4 shards, no seasons", but this build has "8 shards, no seasons"`) {
			t.Errorf("Start panics with %s", text)
		}
	}()
	s.Start(firstShard{}, rooms.Start{Why: rooms.Restored})
}

// Stored entries depend on both.
func TestShardsAndLayoutNeverChange(t *testing.T) {
	b := New(Config{Name: "wins", Seasons: Seasons{Start: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC), Every: time.Hour}})
	if got := fmt.Sprintln(b.Shard("ann"), b.Shard("bob"), b.layout()); got != "wins.shard/48 wins.shard/122 128 shards, seasons of 3600000 ms from 2030-01-01T00:00:00Z\n" {
		t.Error(got)
	}
}

// A full shard must fit in a checkpoint, and the default number of them must hold a million users.
func TestCapacity(t *testing.T) {
	limit := New(Config{Name: "wins"}).config.CheckpointBytes
	rng, start := rand.New(rand.NewPCG(1, 2)), time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	text := func(n int) string {
		b := make([]byte, n)
		for i := range b {
			b[i] = byte(rng.Uint32())
		}
		return base64.RawURLEncoding.EncodeToString(b)[:n]
	}
	for _, c := range []struct {
		seasons, userBytes, nameBytes, want int
		scores                              int64
	}{{1, 36, 12, 1_050_000, 1e6}, {4, 36, 12, 1_050_000, 1e6}, {1, 128, 64, 0, 1e6}, {4, 6, 0, 0, maxScore}, {1, 12, 0, 0, 1e5}} {
		const scale = 4 // a smaller shard fills sooner
		config := Config{Name: "wins", CheckpointBytes: limit / scale}
		if c.seasons > 1 {
			config.Seasons = Seasons{Start: start, Months: 3}
		}
		s := &shard{board: New(config)}
		for s.Start(firstShard{}, rooms.Start{}); s.used() < 1; {
			user := text(c.userBytes)
			for season := range c.seasons {
				at := start
				if s.index.column(season+1) != nil {
					at = start.Add(time.Duration(rng.Int64N(int64(90 * 24 * time.Hour))))
				}
				s.index.set(season+1, user, rng.Int64N(c.scores), at)
			}
			s.index.rename(user, text(c.nameBytes))
		}
		cache := codec.Cache{Form: codec.FormOf(s.State())}
		state, _, err := cache.Save(nil, s.State())
		if err != nil {
			t.Fatal(err)
		}
		stored, err := snapshot.AppendEncoded(nil, snapshot.Header{Kind: "wins.shard", Incarnation: 1, Epoch: 1, Seq: 1}, state)
		users, size := scale*len(s.state.Scores.Users), scale*len(stored)
		t.Logf("%+v: %d users in %d bytes", c, users, size)
		if err != nil || size > limit*15/16 || users*len(s.board.shards) < c.want {
			t.Errorf("%+v: %d shards of %d users, in %d bytes each: %v", c, len(s.board.shards), users, size, err)
		}
		if rebuilt := newIndex(&s.state.Scores, 0, -1); rebuilt.bytes != s.index.bytes {
			t.Errorf("the estimate is %d bytes, and %d after a restart", s.index.bytes, rebuilt.bytes)
		}
	}
}

// An import fails if the room does not start with its state.
func TestMisalignedColumnsStopAShard(t *testing.T) {
	s := &shard{board: New(Config{Name: "wins"})}
	s.state.Scores = scores{Users: []string{"ann"}, Names: []string{""}, Seasons: []*column{{Scores: []int64{1, 2}, At: []int64{1, 0}}}}
	defer func() {
		if text := fmt.Sprint(recover()); !strings.Contains(text, "matching lengths") {
			t.Errorf("Start panics with %s", text)
		}
	}()
	s.Start(firstShard{}, rooms.Start{Why: rooms.Moved})
}
