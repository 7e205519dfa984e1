package manage

import (
	"context"
	"encoding/json"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/test/support/memstore"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

func TestMain(m *testing.M) {
	// The decoder makes its channels on first use, which must not be in a test's bubble.
	data, err := snapshot.Encode(snapshot.Header{Kind: "warm"}, make([]byte, 4096))
	if err == nil {
		_, _, err = snapshot.Decode(data, "warm", 0)
	}
	if err != nil {
		panic(err)
	}
	m.Run()
}

// start runs a host without a network until the test ends. Tests that need players are in package engine, which has a gateway
// for them.
func start(t *testing.T, kinds ...rooms.Kind) *Host {
	t.Helper()
	store := memstore.New().Connect(func(_ context.Context, _ string, do func()) error { do(); return nil })
	h, err := New(Config{Engine: engine.Config{Node: "a#1", Kinds: kinds, Store: store, Log: zerolog.Nop()}})
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() {
		if err := h.Run(t.Context()); err != nil {
			t.Errorf("Run: %v", err)
		}
	})
	t.Cleanup(running.Wait)
	wait.Until(t, "the host is ready", func() bool { return h.Engine.Ready() == nil })
	return h
}

func activate(t *testing.T, h *Host, room wire.RoomID, mode wire.Mode, floor wire.Epoch) {
	t.Helper()
	if _, err := h.Engine.Activate(t.Context(), room, mode, floor); err != nil {
		t.Fatalf("activate %s: %v", room, err)
	}
}

type counter struct {
	rooms.Base
	n int
}

func (c *counter) State() any { return &c.n }

// Scripts read these answers, so an empty list must not become null.
func TestStatusesOfAnIdleHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := start(t, rooms.Kind{Name: "counter", New: func() rooms.Handler { return new(counter) }})
		check := func(want string) func(any, error) {
			return func(status any, err error) {
				t.Helper()
				got, _ := json.Marshal(status) // it has only strings and numbers
				if err != nil || string(got) != want {
					t.Errorf("got %s, %v; want %s", got, err, want)
				}
			}
		}
		check(`{"host":"a#1","state":"serving","total":0,"left":0,"moved":0,"failures":0,"elapsed":0,"deadline":0,"rate":0,"eta":-1,` +
			`"pause_ms":{"p50":0,"p99":0,"max":0},"blockers":[]}`)(h.DrainStatus(t.Context()))
		check(`{"host":"a#1","state":"idle","policy":false,"load":0,"mean":0,"hosts":0,"moved":0,"failures":0,` +
			`"pause_ms":{"p50":0,"p99":0,"max":0},"moves":[],"moves_all":0}`)(h.Rebalance(t.Context(), api.BalanceOrder{DryRun: true}))
	})
}
