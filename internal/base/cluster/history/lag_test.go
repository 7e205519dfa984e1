package history_test

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/base/cluster/history"
)

func sentences(events []history.Event) (all string) {
	for _, e := range events {
		all += e.Sentence() + "\n"
	}
	return all
}

func TestDelaysFormEpisodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, began := newLog(), time.Now()
		var logged []history.Event
		l.OnAdd = func(e history.Event) { logged = append(logged, e) }
		delay := func(d time.Duration, why string) {
			time.Sleep(d)
			l.Delay(history.Lagger{Cause: history.CauseRoom, Room: "arena/reef"}, time.Now().Add(-d), time.Now(), why)
			time.Sleep(5 * time.Second)
			l.SettleLag(time.Now())
		}
		check := func(f history.Filter, want string) {
			t.Helper()
			f.Players = true
			if got := sentences(l.Find(f).Events); got != want {
				t.Errorf("%+v: got %q, want %q", f, got, want)
			}
		}
		delay(300*time.Millisecond, "first")
		delay(2*time.Second, "worst")
		check(history.Filter{}, "players lagged in arena/reef for 7.3 s so far, by up to 2.0 s; cause: the room (worst)\n")
		delay(history.LagThreshold-time.Millisecond, "too short")
		const want = "players lagged in arena/reef for 7.3 s, by up to 2.0 s; cause: the room (worst)\n"
		check(history.Filter{}, want)
		check(history.Filter{Since: began.Add(7 * time.Second), Until: began.Add(8 * time.Second)}, want)
		check(history.Filter{Since: began.Add(8 * time.Second)}, "")
		check(history.Filter{Until: began.Add(-time.Second)}, "")
		check(history.Filter{SharedLag: map[string]bool{"arena/reef": true}}, want)
		check(history.Filter{SharedLag: map[string]bool{"arena/other": true}}, "")
		if got := sentences(logged); got != want {
			t.Errorf("logged %q", got)
		}
		for range 200 {
			delay(time.Second, "endless")
		}
		if n := len(logged) - 1; n != 3 {
			t.Errorf("20 minutes of lag were logged %d times, want every 5 minutes", n)
		}
	})
}

// A hundred thousand episodes of connections displace only their like, and a stall of 10,000 not even those.
func TestMassLagDisplacesNothingElse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLog()
		delay := func(of history.Lagger) {
			l.Delay(of, time.Now().Add(-time.Second), time.Now(), "round trips were slow")
		}
		stall := func() {
			for i := range 10_000 {
				delay(history.Lagger{Cause: history.CauseConnection, User: fmt.Sprint("user-", i), Conn: rand.Text()[:13]})
			}
			l.EndLag()
		}
		l.Add(history.Event{What: history.Disconnected, User: "ann", Conn: "c1"})
		l.Add(history.Event{What: history.RoundTrip, User: "ann", Conn: "c1", RTTMS: 43.2, WorstMS: 120})
		delay(history.Lagger{Cause: history.CauseConnection, User: "ann", Conn: "c1"})
		delay(history.Lagger{Cause: history.CauseStore, Room: "arena/reef"})
		l.EndLag()
		stall()
		ann := history.Filter{Players: true, User: "ann"}
		if got := l.Find(ann); len(got.Events) != 3 || !got.From.IsZero() {
			t.Errorf("after one stall: %+v", got)
		}
		for range 9 {
			stall()
		}
		if got := l.Find(ann); sentences(got.Events) != "disconnected\nhad a round-trip time of 43 ms (worst 120 ms)\n" || got.From.IsZero() {
			t.Errorf("after ten stalls: %+v", got)
		}
		if got := l.Find(history.Filter{Players: true, Room: "arena/reef"}).Events; len(got) != 1 || got[0].Cause != history.CauseStore {
			t.Errorf("the room's lag: %+v", got)
		}
	})
}

func TestLagSurvivesAHandover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, began := newLog(), time.Now()
		time.Sleep(2 * time.Hour)
		l.Delay(history.Lagger{Cause: history.CauseStore, Room: "arena/reef"}, time.Now().Add(-time.Second), time.Now(), "slow")
		next := newLog()
		var file bytes.Buffer
		if err := errors.Join(l.Save(&file), next.Load(&file)); err != nil {
			t.Fatal(err)
		}
		got := next.Find(history.Filter{Players: true})
		if sentences(got.Events) != "players lagged in arena/reef for 1.0 s, by up to 1.0 s; cause: the store (slow)\n" || !got.Began.Equal(began) {
			t.Errorf("%+v", got)
		}

		// Released builds write two lists, and read no further.
		released := "limpet history 3\n" + string(make([]byte, 2*12))
		if err := l.Save(&file); err != nil || !bytes.HasPrefix(file.Bytes(), []byte(released)) {
			t.Errorf("saved %q, %v", file.Bytes(), err)
		}
		if err := newLog().Load(bytes.NewBufferString(released)); err != nil {
			t.Errorf("a released build's history: %v", err)
		}
	})
}

func TestStallsAreSeenBeforeTheNextBeat(t *testing.T) {
	var s history.Stalls
	start := time.Now()
	at := func(ms time.Duration) time.Time { return start.Add(ms * time.Millisecond) }
	s.Beat(start, 250*time.Millisecond)
	for ms, want := range map[time.Duration][2]time.Time{260: {}, 300: {at(300)}, 500: {at(500), at(500)}} {
		if pause, stall := s.Ends(at(ms)); [2]time.Time{pause, stall} != want {
			t.Errorf("after %d ms: %v, %v", int(ms), pause, stall)
		}
	}
	if due := s.Beat(at(900), 250*time.Millisecond); !due.Equal(at(250)) {
		t.Errorf("the beat was due at %v", due)
	}
	if pause, stall, ok := history.DecodeEnds(s.AppendEnds(nil, at(1000)), at(5000)); !ok || !pause.Equal(at(5000)) || !stall.Equal(at(4900)) {
		t.Errorf("another node reads %v, %v", pause, stall)
	}
	s.Beat(at(1150), time.Hour)
	if pause, _ := s.Ends(at(9000)); !pause.Equal(at(2900)) || !s.Behind(at(2800)) || s.Behind(at(2900)) {
		t.Errorf("the backlog ended at %v", pause)
	}
}
