package engine

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"math"
	"runtime/pprof"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/internal/base/sys/metric"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/health"
	"github.com/limpet-games/limpet/internal/ops/query"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// dawdler ticks at 20 Hz. Its ticks take as long as its last input says.
type dawdler struct {
	tally
	takes time.Duration
}

func (g *dawdler) Input(_ rooms.Room, _ rooms.Member, data []byte) error {
	if string(data) == "slow input" {
		time.Sleep(10 * time.Millisecond)
		return nil
	}
	if string(data) == "grow" {
		g.state.Pad = append(g.state.Pad, make([]byte, 3000)...)
		_, _ = rand.Read(g.state.Pad) // so that it does not compress
		return nil
	}
	g.takes, _ = time.ParseDuration(string(data))
	g.state.Pad = make([]byte, 5000)
	return nil
}

func (g *dawdler) Tick(r rooms.Room, _ time.Duration) {
	time.Sleep(g.takes)
	r.All().Ephemeral(make([]byte, 100))
}

// watched is a host with a health watcher and three rooms, each with a player.
type watched struct {
	*node
	*health.Watcher
	metrics *metric.Registry
	events  *history.Log
	players []*player
	latency atomic.Int64 // of the store
}

// alone is a cluster of one host, for a health watcher.
type alone struct{ view *directory.View }

func (a alone) View() *directory.View  { return a.view }
func (alone) Lost() []directory.Lost   { return nil }
func (alone) Died() []directory.Lost   { return nil }
func (alone) At(t time.Time) time.Time { return t }
func (alone) Wrong() error             { return nil }

func startWatched(t *testing.T, d rooms.Durability) *watched {
	w := &watched{metrics: metric.NewRegistry(), events: history.New(nil)}
	v := newView(newMemStore())
	store := v.memStore.Connect(func(ctx context.Context, _ string, do func()) error {
		select {
		case <-time.After(time.Duration(w.latency.Load())):
			do()
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	})
	cfg := testConfig(store, "a#1", []rooms.Kind{{Name: "reef", TickRate: 20, Durability: d, New: func() rooms.Handler { return &dawdler{} }, Routes: tallyRoutes}})
	cfg.Metrics, cfg.History, cfg.CheckpointBytes = w.metrics, w.events, 1<<20
	w.node = startWith(t, v, cfg)
	for i := range 3 {
		_, p, _ := joined(t, w.node, wire.RoomID(fmt.Sprint("reef/r", i)))
		w.players = append(w.players, p)
	}
	cluster := alone{&directory.View{}}
	w.Watcher = health.NewWatcher(health.Config{
		Self: "a#1", Role: directory.RoleHost, Members: cluster, Clock: cluster, Metrics: w.metrics, Rooms: w.admin().Costs, Calls: w.Calls, History: w.events,
		NotReady: func() map[string]string { return nil }, Known: func() []api.Problem { return nil },
		Check: func(l *health.Findings) { l.Wrong(health.StoreSilent, w.Health.Err()) },
	})
	go func() { _ = w.Run(t.Context()) }()
	return w
}

func (w *watched) problems() string {
	var all []string
	for _, p := range w.Latest().Problems {
		all = append(all, fmt.Sprint(p.Code, " ", p.Severity, " ", p.Rooms))
	}
	return strings.Join(all, ", ")
}

func (w *watched) await(t *testing.T, want string) {
	t.Helper()
	for began := time.Now(); w.problems() != want; time.Sleep(time.Second) {
		if time.Since(began) > 40*time.Second {
			t.Fatalf("got %+v, want %q", w.Latest().Problems, want)
		}
	}
}

func TestHotRoomCanBeFound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startWatched(t, rooms.Checkpoint(time.Second))
		w.players[1].input(1, "15ms")
		w.await(t, "room_hot warning [reef/r1]")

		q, err := query.Parse("room, cpu, code, tick, state, sent order by cpu desc")
		if err != nil {
			t.Fatal(err)
		}
		p, err := w.admin().Query(t.Context(), q)
		if err != nil {
			t.Fatal(err)
		}
		rows := p.Table().Rows
		if rows[0][0].Text != "reef/r1" || rows[1][1].Number > 0.1 {
			t.Fatalf("got %v", rows)
		}
		near := func(what string, got, want float64) {
			t.Helper()
			if math.Abs(got-want) > want/4 {
				t.Errorf("%s is %g, want about %g", what, got, want)
			}
		}
		for i, want := range []float64{30, 30, 15, 5000, 2200} {
			near(q.Labels()[i+1], rows[0][i+1].Number, want)
		}
		if k := health.ByKind(w.admin().Costs)[0]; k.Costliest != "reef/r1" || k.Rooms != 3 || k.Cost.CPU < 29 {
			t.Errorf("got %+v", k)
		}

		before := gathered(t, w.metrics)
		time.Sleep(10 * time.Second)
		after := gathered(t, w.metrics)
		for name, want := range map[string]float64{"busy_seconds": 3, "code_seconds": 3, "sent_bytes": 66000} {
			near(name, after["limpet_room_"+name+"_total"]-before["limpet_room_"+name+"_total"], want)
		}
		near("the state", after["limpet_room_state_size_bytes"], 5500)

		var profile bytes.Buffer
		for range 5 { // one of them is during its tick
			time.Sleep(10 * time.Millisecond)
			synctest.Wait()
			if err := pprof.Lookup("goroutine").WriteTo(&profile, 1); err != nil {
				t.Fatal(err)
			}
		}
		if !strings.Contains(profile.String(), `{"kind":"reef", "room":"reef/r1"}`) {
			t.Error("no goroutine has the room's labels")
		}
	})
}

func TestInputsCountAsCodeOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startWatched(t, rooms.Checkpoint(time.Second))
		n := wire.Input(0)
		for _, atOnce := range []int{1, 20, 3} {
			before := gathered(t, w.metrics)["limpet_room_code_seconds_total"]
			for range atOnce {
				n++
				w.players[0].input(n, "slow input")
			}
			time.Sleep(time.Second)
			got := gathered(t, w.metrics)["limpet_room_code_seconds_total"] - before
			if want := 0.01 * float64(atOnce); math.Abs(got-want) > 1e-6 {
				t.Errorf("%d inputs took %g s, want %g", atOnce, got, want)
			}
		}
	})
}

func gathered(t *testing.T, from prometheus.Gatherer) map[string]float64 {
	families, err := from.Gather()
	if err != nil {
		t.Fatal(err)
	}
	values := map[string]float64{}
	for _, f := range families {
		values[f.GetName()] = f.GetMetric()[0].GetCounter().GetValue() + f.GetMetric()[0].GetGauge().GetValue()
	}
	return values
}

func TestSleepingTickIsSlowCode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startWatched(t, rooms.Checkpoint(time.Second))
		w.players[2].input(1, "200ms")
		w.await(t, "code_slow critical [reef/r2], rooms_late critical []")
		if got := w.Latest().Problems[0].Detail; !strings.HasSuffix(got, "most of its time in tick of kind reef") {
			t.Errorf("the handler is not named: %s", got)
		}
		w.players[2].input(2, "0s")
		w.await(t, "")
		var events []history.Event
		for _, e := range w.events.Find(history.Filter{Most: 100}).Events {
			if e.What == history.ProblemBegan || e.What == history.ProblemEnded {
				events = append(events, e)
			}
		}
		if len(events) != 4 || events[0].Room != "reef/r2" || !strings.Contains(events[0].Text, "takes 200 ms per tick of 50 ms") ||
			events[3].What != history.ProblemEnded {
			t.Errorf("history: %+v", events)
		}
	})
}

func TestGrowingStateIsReportedBeforeItsLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startWatched(t, rooms.Checkpoint(time.Second))
		for n := range wire.Input(20) {
			w.players[1].input(n+1, "grow")
			time.Sleep(5 * time.Second)
		}
		w.await(t, "state_growing warning [reef/r1]")
	})
}

func TestStarvedHostDoesNotBlameTheStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startWatched(t, rooms.Journal())
		blamed := func() bool {
			events := w.events.Find(history.Filter{Players: true}).Events
			return slices.ContainsFunc(events, func(e history.Event) bool {
				return e.Cause == history.CauseStore || strings.Contains(e.Text, "store is unreachable")
			})
		}
		w.latency.Store(int64(time.Hour))
		for range 8 {
			w.Supervisor.lag.Check(time.Now().Add(-time.Second), 0) // the watchdog's next check is that late
			time.Sleep(time.Second)
		}
		if !w.Health.Starved() || blamed() {
			t.Errorf("while the host stalls: starved %v with %v, store blamed %v", w.Health.Starved(), w.Health.Err(), blamed())
		}
		time.Sleep(history.Backlog + time.Second)
		if w.Health.Starved() || !blamed() {
			t.Errorf("afterwards: starved %v, store blamed %v", w.Health.Starved(), blamed())
		}
		w.latency.Store(0)
	})
}

func TestStateSizeSurvivesAMigration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newMoving(t, fleetingKind()) // it has no checkpoints to measure
		if err := w.move(t); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if c := statusOf(w.oneCopy(t, w.a, w.b)); c.StateBytes == 0 {
			t.Errorf("cost on the new host: %+v", c)
		}
	})
}

func TestOneStallIsNoProblem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startWatched(t, rooms.Checkpoint(time.Second))
		w.players[0].input(1, "700ms")
		w.latency.Store(int64(time.Hour))
		time.Sleep(3 * time.Second)
		w.players[0].input(2, "0s")
		w.latency.Store(0)
		time.Sleep(8 * time.Second)
		for range 25 {
			if time.Sleep(time.Second); w.problems() != "" {
				t.Fatalf("got %+v", w.Latest().Problems)
			}
		}
	})
}

func TestSlowStoreIsNotBlamedOnRooms(t *testing.T) {
	for name, c := range map[string]struct {
		durability rooms.Durability
		latency    time.Duration
		want       string
	}{
		"checkpoints":         {rooms.Checkpoint(time.Second), 120 * time.Millisecond, "store_slow warning []"},
		"journals":            {rooms.Journal(), 120 * time.Millisecond, "store_slow critical []"},
		"heartbeats time out": {rooms.Checkpoint(time.Second), 300 * time.Millisecond, "store_slow critical []"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := startWatched(t, c.durability)
				w.latency.Store(int64(c.latency))
				w.await(t, c.want)
				w.latency.Store(0)
				w.await(t, "")
			})
		})
	}
}

func TestOverdueTimerCountsAsLateWhenAnEventWakesTheRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := start(t, newMemStore(), "a#1", tallyKind())
		joined(t, h, "tally/one")
		time.Sleep(time.Minute)
		synctest.Wait()
		r := h.table.find("tally/one") // asleep, so the test can act as its loop
		due := time.Now().Add(-200 * time.Millisecond)
		r.timer.Set(due.Add(-time.Hour), due, false) // it takes an hour to fire
		r.account(time.Now())
		if got := r.stats.Lateness(time.Now()); got != 200*time.Millisecond {
			t.Errorf("lateness is %v, want 200ms", got)
		}
	})
}

func TestWaitingIsNotARoomsOwnLag(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := start(t, newMemStore(), "a#1", tallyKind())
		joined(t, h, "tally/one")
		time.Sleep(time.Minute)
		synctest.Wait()
		r := h.table.find("tally/one") // asleep, so the test can act as its loop
		for range 20 {
			time.Sleep(400 * time.Millisecond)
			r.calls.cost.late = 400 * time.Millisecond
			r.account(time.Now())
		}
		for seen := range h.admin().Costs {
			if seen.LagMS < 390 || seen.LagMS > 440 || seen.OwnLagMS != 0 || seen.CPU != 0 {
				t.Errorf("got %+v", seen)
			}
		}
	})
}
