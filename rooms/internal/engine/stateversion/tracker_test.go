package stateversion

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/test/support/memstore"
)

// twoWay can write the previous version of its state.
type twoWay struct {
	rooms.Base
	state struct{ N int }
}

func (g *twoWay) State() any { return &g.state }

func (g *twoWay) Upgrade(_ uint32, decode func(any) error) error { return decode(&g.state) }
func (g *twoWay) Downgrade(uint32) (any, error)                  { return &g.state, nil }

func TestConfirmationReachesOtherHosts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New().Connect(func(_ context.Context, _ string, do func()) error { do(); return nil })
		k := rooms.Kind{Name: "tally", StateVersion: 2, New: func() rooms.Handler { return new(twoWay) }}
		var calls atomic.Int64
		cfg := Config{Store: store, Kinds: map[string]*rooms.Kind{k.Name: &k}, Confirmed: func(string) { calls.Add(1) }}
		a, b := New(cfg), New(cfg)
		go func() { _ = b.Run(t.Context()) }()
		time.Sleep(2 * confirmedPoll)
		if v := b.Written(k); v != 1 {
			t.Errorf("before the confirmation, version %d is written", v)
		}
		if names, err := a.Confirm(t.Context()); err != nil || !slices.Equal(names, []string{k.Name}) {
			t.Fatalf("confirmed %v, %v", names, err)
		}
		time.Sleep(2 * confirmedPoll)
		if a.Written(k) != 2 || b.Written(k) != 2 || calls.Load() != 2 {
			t.Errorf("the hosts write versions %d and %d, after %d calls", a.Written(k), b.Written(k), calls.Load())
		}
	})
}
