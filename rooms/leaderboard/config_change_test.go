package leaderboard

import (
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/limpet-games/limpet/rooms/roomtest"
)

func TestTopFollowsAChangedOrder(t *testing.T) {
	for name, restart := range map[string]func(*roomtest.Room){"restart": (*roomtest.Room).Restart, "crash": (*roomtest.Room).Crash} {
		t.Run(name, func(t *testing.T) {
			b := New(Config{Name: "laps", Shards: 1, Top: 1})
			w := roomtest.NewWorld(t, b.Kinds()...)
			w.Join(b.Room(), "ann", nil)
			for _, s := range []Score{{User: "fast", Score: 60}, {User: "slow", Score: 99}} {
				if _, err := w.Room(b.Room()).Command(s); err != nil {
					t.Fatal(err)
				}
			}
			w.Advance(5 * time.Second)
			w.Room(b.Room()).Checkpoint()
			w.Room(b.shards[0]).Checkpoint()
			b.config.Ascending = true
			for _, room := range []string{b.shards[0], b.Room()} {
				restart(w.Room(room))
				w.Advance(time.Second)
			}
			w.Join(b.Room(), "bob", nil)
			w.Advance(time.Second)
			if top := w.Room(b.Room()).Handler().(*front).state.Top.Entries; len(top) != 1 || top[0].User != "fast" {
				t.Errorf("the top is %+v", top)
			}
		})
	}
}

func TestDaysFollowTheCalendar(t *testing.T) {
	zone, err := time.LoadLocation("America/New_York")
	if err != nil {
		t.Fatal(err)
	}
	for _, month := range []time.Month{time.January, time.July} {
		for _, days := range []int{1, 7} {
			s := Seasons{Start: time.Date(2030, month, 1, 0, 0, 0, 0, zone), Days: days}
			b := New(Config{Name: "wins", Seasons: s})
			for n := 1; n < 400; n++ {
				end := time.Date(2030, month, 1+n*days, 0, 0, 0, 0, zone)
				if got := b.Season(end.Add(-time.Second)); got.Number != n || !got.Ends.Equal(end) || b.Season(end).Number != n+1 {
					t.Fatalf("season %d of %+v is %+v", n, s, got)
				}
			}
		}
	}
}
