package pressure

import (
	"context"
	"os"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"go.uber.org/goleak"

	"github.com/limpet-games/limpet/test/support/wait"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestLevels(t *testing.T) {
	level := None
	for _, step := range []struct {
		used float64
		want Level
	}{
		{0, None}, {69.9, None}, {70, NoRooms}, {68, NoRooms}, {66.9, None}, {85, NoConnections}, {78, NoConnections}, {76, NoRooms},
		{95, CutSlowest}, {88, CutSlowest}, {86, NoConnections}, {66, None}, {100, CutSlowest}, {0, None},
	} {
		if level = next(level, step.used); level != step.want {
			t.Errorf("at %.1f %%: %v, want %v", step.used, level, step.want)
		}
	}
}

func TestTheScarcestCounts(t *testing.T) {
	m := New(Config{Memory: 1000, Log: zerolog.Nop()})
	m.files = 100
	needed, files := int64(0), int64(0)
	m.held, m.open = func() memory { return memory{needed: needed} }, func() int64 { return files }
	for _, c := range []struct {
		memory, files int64
		want          Level
	}{{100, 10, None}, {950, 10, CutSlowest}, {100, 82, NoConnections}, {750, 99, CutSlowest}, {0, 0, None}} {
		needed, files = c.memory, c.files
		if m.measure(); m.Level() != c.want {
			t.Errorf("%+v: %v", c, m.Level())
		}
	}
	m.cfg.Memory, m.files, needed, files = 0, 0, 1<<40, 1<<40
	if m.measure(); m.Level() != None {
		t.Error("what is not known is short")
	}
	if (*Monitor)(nil).Level() != None {
		t.Error("nobody watches, and all is short")
	}
}

func TestWhatThisProcessUses(t *testing.T) {
	if held := readMemory(); MachineMemory() <= 0 || held.needed <= 0 || held.needed >= MachineMemory() || resident() <= 0 {
		t.Errorf("memory: %+v of %d, %d resident", held, MachineMemory(), resident())
	}
	before := filesOpen()
	var open []*os.File
	for range 50 {
		f, err := os.Open(os.DevNull)
		if err != nil {
			t.Fatal(err)
		}
		open = append(open, f)
	}
	if got := filesOpen(); got-before < 45 || got > filesAllowed() {
		t.Errorf("%d files open, were %d", got, before)
	}
	for _, f := range open {
		f.Close()
	}
	held := make([]byte, 64<<20)
	for i := range held {
		held[i] = 1
	}
	m := New(Config{Memory: 66 << 20, Log: zerolog.Nop()})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- m.Run(ctx) }()
	wait.Until(t, "the highest level at 64 MiB of 66", func() bool { return m.Level() == CutSlowest })
	cancel()
	if err := <-ended; err != nil || held[0] != 1 {
		t.Error(err)
	}
}

// The collector is asked only where its word makes a difference.
func TestCollectsInDoubtAlone(t *testing.T) {
	for _, c := range []struct {
		what string
		held memory
		want int
	}{
		{"little is unsure", memory{needed: 65, unsure: 9, cycles: 1}, 0},
		{"all of it would fit", memory{needed: 20, unsure: 49, cycles: 1}, 0},
		{"it has just collected", memory{needed: 45, unsure: 40, cycles: 2}, 0},
		{"it may be full", memory{needed: 45, unsure: 40, cycles: 1}, 1},
	} {
		m, collected := New(Config{Memory: 100, Log: zerolog.Nop()}), 0
		m.cycles = 1
		m.held, m.collect = func() memory { return c.held }, func() { collected++ }
		if m.measure(); collected != c.want || m.Level() != None {
			t.Errorf("%s: collected %d times, %v", c.what, collected, m.Level())
		}
	}
}

func TestIdleProcessIsMeasuredOnceItHasWorked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := New(Config{Memory: 1000, Log: zerolog.Nop()})
		var used, needed, measured atomic.Int64
		m.cpuTime = func() time.Duration { return time.Duration(used.Load()) }
		m.held = func() memory { measured.Add(1); return memory{needed: needed.Load()} }
		go func() { _ = m.Run(t.Context()) }()
		if time.Sleep(time.Minute); measured.Load() != 1 {
			t.Errorf("%d measurements without work", measured.Load())
		}
		needed.Store(950)
		used.Add(int64(minWork))
		if time.Sleep(watchEvery * 11 / 10); m.Level() != CutSlowest {
			t.Errorf("after work: %v", m.Level())
		}
		needed.Store(0)
		if time.Sleep(watchEvery * 11 / 10); m.Level() != None {
			t.Errorf("after the shortage: %v", m.Level())
		}
	})
}
