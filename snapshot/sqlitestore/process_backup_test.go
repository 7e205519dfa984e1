//go:build integration

package sqlitestore

import (
	"errors"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

// Each process saves all its rooms in one transaction, with the same data.
func TestBackupIsConsistentWhileProcessesWrite(t *testing.T) {
	ctx, dir := wait.Context(t), t.TempDir()
	writers := []*process{startChild(t, dir), startChild(t, dir), startChild(t, dir)}
	for _, p := range writers {
		p.until(t, "saved")
	}
	var rooms []wire.RoomID
	for i := range childRooms {
		rooms = append(rooms, roomName(i))
	}
	for round := range 3 {
		confirmed := map[snapshot.Holder]int{}
		for _, p := range writers {
			seq, err := strconv.Atoi(strings.TrimPrefix(p.until(t, "saved"), "saved "))
			must(t, err)
			confirmed[p.holder] = seq
		}
		file := filepath.Join(t.TempDir(), FileName)
		must(t, Backup(ctx, dir, file))
		s, err := OpenReadOnly(ctx, filepath.Dir(file), Config{})
		must(t, err)
		got, err := s.Load(ctx, rooms)
		must(t, errors.Join(err, s.Shut()))
		saves := map[snapshot.Holder]int{}
		for _, r := range got {
			seq, err := strconv.Atoi(string(r.Data))
			if other, ok := saves[r.Holder]; err != nil || ok && other != seq || seq < confirmed[r.Holder] {
				t.Fatalf("round %d: %+v; other rooms have %v, confirmed were %v", round, r, saves, confirmed)
			}
			saves[r.Holder] = seq
		}
		if _, err := Restore(ctx, file, dir); !errors.Is(err, ErrInUse) {
			t.Fatalf("restore while processes write: %v", err)
		}
	}
}
