package deploycheck

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/ops/rehearsal"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// forgetter has an Upgrade that reads no field.
type forgetter struct{ rooms.Base }

func (*forgetter) Upgrade(_ uint32, decode func(any) error) error { return decode(new(struct{})) }

func TestConversionThatIsInUseOnlyWarns(t *testing.T) {
	k := rooms.Kind{Name: "k", StateVersion: 2, New: func() rooms.Handler { return new(forgetter) }}
	for highest, ok := range map[uint32]bool{1: false, 2: true} {
		c, r := conversions{highest: map[string]uint32{"k": highest}}, rehearsal.Room{Lost: []string{"State.Got"}, Version: 1, Bytes: 1}
		if err := c.excuse(t.Context(), nil, k, &r); err != nil || r.OK != ok || strings.Contains(r.Warning, "State.Got") != ok {
			t.Errorf("with rooms up to version %d: %+v, %v", highest, r, err)
		}
	}
}

// sleeper hangs when it starts.
type sleeper struct{ rooms.Base }

func (*sleeper) State() any                    { return new(int) }
func (*sleeper) Start(rooms.Room, rooms.Start) { time.Sleep(time.Hour) }

func TestRoomsThatHangDoNotHoldUpARehearsal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer time.Sleep(time.Hour)
		k, err := rooms.Kind{Name: "k", New: func() rooms.Handler { return new(sleeper) }, Durability: rooms.Journal()}.Checked()
		if err != nil {
			t.Fatal(err)
		}
		ld, began := Loader{Kinds: map[string]rooms.Kind{"k": k}}, time.Now()
		for range 100 {
			if r, err := ld.load(t.Context(), "k/a", snapshot.LoadResult{}); err != nil || !r.Broken() {
				t.Fatalf("got %+v, %v", r, err)
			}
		}
		if took := time.Since(began); took != maxHangs*startTimeout {
			t.Errorf("took %v", took)
		}
	})
}

// distantStore has rooms of one size behind a slow link.
type distantStore struct {
	snapshot.Store
	rooms, bytes int
	mostAtOnce   int
}

func (s *distantStore) List(context.Context, string, int) (page []snapshot.Entry, _ string, _ error) {
	for i := range s.rooms {
		page = append(page, snapshot.Entry{Claim: snapshot.Claim{Room: wire.RoomID(fmt.Sprint("k/", i))}, Bytes: int64(s.bytes)})
	}
	return page, "", nil
}

func (s *distantStore) Load(ctx context.Context, rooms []wire.RoomID) ([]snapshot.LoadResult, error) {
	s.mostAtOnce = max(s.mostAtOnce, len(rooms))
	time.Sleep(time.Duration(len(rooms)*s.bytes) * time.Second / 1_250_000) // 10 Mbit/s
	return make([]snapshot.LoadResult, len(rooms)), ctx.Err()
}

func TestBatchesAndTheirDeadlinesFollowTheBytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for bytes, want := range map[int]int{1000: 24, 1_000_000: 4, 7_000_000: 1, 60_000_000: 1} {
			store, visited := &distantStore{rooms: 24, bytes: bytes}, map[wire.RoomID]bool{}
			err := eachStored(t.Context(), store, anyRoom, func(room wire.RoomID, _ snapshot.LoadResult) error {
				visited[room] = true
				return nil
			})
			if err != nil || len(visited) != store.rooms || store.mostAtOnce != want {
				t.Errorf("rooms of %d bytes: %d visited, up to %d at once, %v", bytes, len(visited), store.mostAtOnce, err)
			}
		}
	})
}
