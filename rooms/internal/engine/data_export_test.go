package engine

import (
	"encoding/json"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/engine/watchdog"
	"github.com/limpet-games/limpet/wire"
)

// The export of a user skips such a room, and fails for any other error.
func TestExportWithoutStateHasItsReason(t *testing.T) {
	forDurableKinds(t, func(t *testing.T, c *taskCluster) {
		c.kind.New = func() rooms.Handler { return rooms.Base{} }
		c.kind.Routes = nil
		h := c.start("a#1")
		activate(t, h.Host, "tally/one", wire.ModeCreate, 0)
		if _, err := h.admin().Export(t.Context(), api.ExportOrder{Room: "tally/one"}); reason.Of(err) != reason.NoState {
			t.Errorf("got %v with the reason %q, want %q", err, reason.Of(err), reason.NoState)
		}
	})
}

// roomtest.Load continues a room from this part of an export.
func TestExportHasTheRuntime(t *testing.T) {
	k := largeKind()
	inSaver(t, k, nil, func(s *saver) {
		s.play(3, time.Minute)
		for _, o := range []api.ExportOrder{{}, {From: api.FromStore}} {
			o.Room = string(one)
			e, err := s.admin().Export(s.Context(), o)
			var got checkpoint.Runtime
			if err == nil {
				err = json.Unmarshal(e.Runtime, &got)
			}
			if err != nil || len(got.Members) != 1 || time.Since(got.Time) > 2*time.Minute {
				s.Errorf("%+v: the runtime is %s: %v", o, e.Runtime, err)
			}
		}
	})
}

// slowToExport has a text form that takes time, which only exports use.
type slowToExport struct{ delay time.Duration }

func (s slowToExport) MarshalBinary() ([]byte, error)  { return []byte(s.delay.String()), nil }
func (s *slowToExport) UnmarshalBinary(b []byte) error { return s.UnmarshalText(b) }

func (s slowToExport) MarshalText() ([]byte, error) {
	time.Sleep(s.delay)
	return s.MarshalBinary()
}

func (s *slowToExport) UnmarshalText(b []byte) (err error) {
	s.delay, err = time.ParseDuration(string(b))
	return err
}

type slowRows struct {
	rooms.Base
	rows []slowToExport
}

func (s *slowRows) State() any { return &s.rows }

func TestExportHangsOnlyWithoutProgress(t *testing.T) {
	for name, c := range map[string]struct {
		rows  int
		each  time.Duration
		hangs bool
	}{
		"a large state": {rows: 100_000, each: 3 * watchdog.StuckAfter / 100_000},
		"a hung value":  {rows: 1, each: 3 * watchdog.StuckAfter, hangs: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := startLinked(t, newMemStore(), "a#1", rooms.Kind{Name: "rows", New: func() rooms.Handler {
					return &slowRows{rows: slices.Repeat([]slowToExport{{c.each}}, c.rows)}
				}})
				activate(t, h.Host, "rows/one", wire.ModeCreate, 0)
				if _, err := h.admin().Export(t.Context(), api.ExportOrder{Room: "rows/one"}); (err != nil) != c.hangs {
					t.Errorf("got the error %v, want one: %v", err, c.hangs)
				}
				time.Sleep(3 * watchdog.StuckAfter) // until a hung call has returned
			})
		})
	}
}
