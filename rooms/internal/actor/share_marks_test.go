package actor

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

type field struct {
	*script
	view struct {
		Rows map[string]int `share:"marked"`
	}
}

func (f *field) Shared() rooms.View { return &f.view }

// A room without further events still sends a change that had no mark, and then needs no marks.
func TestMissingMarkIsRepaired(t *testing.T) {
	var log bytes.Buffer
	f := &field{script: &script{}}
	f.view.Rows = map[string]int{"marked": 0, "forgotten": 0}
	f.input = func(r rooms.Room, _ rooms.Member, data []byte) {
		if f.view.Rows[string(data)]++; string(data) == "marked" {
			rooms.Changed(r, f.view.Rows, "marked")
		}
	}
	st := open(t, f.script, func(c *Config) {
		c.Kind.New, c.Log = func() rooms.Handler { return f }, slog.New(slog.NewTextHandler(&log, nil))
	})
	st.joins(st.a, 1)
	st.sleep(time.Minute)
	st.a.took()

	st.input(st.a, 1, 1, 1, "marked")
	st.Share(st.now)
	st.got(st.a, "all=state")
	if st.sleep(2 * 2 * time.Second); !st.env.Share.Next().IsZero() || strings.Contains(log.String(), "mark") {
		t.Errorf("after an audit, the next update is at %v; the log has: %s", st.env.Share.Next(), &log)
	}

	st.input(st.a, 1, 1, 2, "forgotten")
	st.Share(st.now)
	st.got(st.a, "")
	st.sleep(2 * time.Second)
	st.got(st.a, "all=state")
	if !strings.Contains(log.String(), `Rows[\"forgotten\"] changed without a mark`) || st.Sync().Stats().LeftOut != 1 {
		t.Errorf("%+v; the log has: %s", st.Sync().Stats(), &log)
	}

	st.sleep(time.Second)
	st.input(st.a, 1, 1, 3, "forgotten")
	st.Share(st.now)
	st.got(st.a, "all=state")
}

func TestMarksAllocateNothing(t *testing.T) {
	f := &field{script: &script{}}
	st := open(t, f.script, func(c *Config) { c.Kind.New = func() rooms.Handler { return f } })
	byNumber, list, name := map[rooms.MemberID]int{}, []int{1}, strings.Repeat("k", 3)
	if n := testing.AllocsPerRun(100, func() {
		rooms.Changed(st.API(), f.view.Rows, name)
		rooms.Changed(st.API(), byNumber, 1000, 2000)
		rooms.ChangedAt(st.API(), list, 1000)
	}); n > 0 {
		t.Errorf("%v allocations", n)
	}
}
