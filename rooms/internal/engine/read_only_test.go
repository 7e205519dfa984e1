package engine

import (
	"context"
	"encoding/json"
	"sync/atomic"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/admit"
	"github.com/limpet-games/limpet/rooms/internal/actor/command"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/wire"
)

type askTime struct{}

// readableBouncers gives bouncers read-only routes that tell the room's time.
func readableBouncers(k *rooms.Kind) {
	tell := func(_ rooms.Handler, r rooms.Room, _ askTime) (time.Time, error) { return r.Now(), nil }
	answer := func(h rooms.Handler, r rooms.Room, _ string, in askTime) (time.Time, error) { return tell(h, r, in) }
	k.Durability, k.EmptyAfter = rooms.Journal(), time.Hour
	k.Routes = append(k.Routes,
		rooms.Route(route.Route(rooms.OnMessage(answer)).ReadOnly()), rooms.Route(route.Route(rooms.OnCommand(tell)).ReadOnly()))
}

// readers returns each way to take a read-only route.
func (b *bouncer) readers() map[string]func(context.Context) ([]byte, error) {
	data := []byte(`{"type":"askTime"}`)
	return map[string]func(context.Context) ([]byte, error){
		"lookup": func(ctx context.Context) ([]byte, error) {
			return b.host.LookUp(ctx, admit.Lookup{From: bouncerDoor, To: bouncerDoor, Data: data})
		},
		"command": func(ctx context.Context) ([]byte, error) {
			o := &backendCommand{tell: command.Command{ID: wire.Instance{1}, Data: data}}
			if err := b.host.table.find(bouncerDoor).give(ctx, &roomCommand{work: o, once: true}); err != nil {
				return nil, err
			}
			return o.told.Data, nil
		},
	}
}

func TestReadOnlyRoutesWriteNothing(t *testing.T) {
	const appendTime = 100 * time.Millisecond
	forBouncers(t, readableBouncers, func(t *testing.T, b *bouncer) {
		var writes atomic.Int32
		b.host.store.onWrite(func() error {
			writes.Add(1)
			time.Sleep(appendTime)
			return nil
		})
		member := wire.MemberID(0)
		for name, read := range b.readers() {
			member++
			b.apply(member, "quick")
			began := time.Now()
			if _, err := read(t.Context()); err != nil || time.Since(began) < appendTime {
				t.Errorf("a %s has ended with %v after %v, before the join that it may have seen was stored", name, err, time.Since(began))
			}
			time.Sleep(5 * time.Minute)
			before := writes.Load()
			var seen time.Time
			if data, err := read(t.Context()); err != nil || json.Unmarshal(data, &seen) != nil || time.Since(seen).Abs() > time.Second {
				t.Errorf("a %s at %v sees %s, %v", name, time.Now(), data, err)
			}
			if time.Sleep(5 * time.Minute); writes.Load() != before {
				t.Errorf("a %s has caused %d writes", name, writes.Load()-before)
			}
		}
	})
}

// Without a lease, another host may have changed the room.
func TestReadOnlyRoutesNeedALease(t *testing.T) {
	forBouncers(t, readableBouncers, func(t *testing.T, b *bouncer) {
		b.apply(1, "quick")
		time.Sleep(5 * time.Minute)
		b.host.store.fail(errDown)
		defer b.host.store.fail(nil)
		time.Sleep(10 * time.Second)
		for name, read := range b.readers() {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			if data, err := read(ctx); err == nil {
				t.Errorf("a %s returns %s", name, data)
			}
			cancel()
		}
	})
}
