//go:build e2e

package redis

import (
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/harness/stall"
	"github.com/limpet-games/limpet/test/kinds/ledger"
	"github.com/limpet-games/limpet/wire"
)

// operate runs commands of docs/operations/restore.md as an operator would.
func (s *stage) operate(t *testing.T, name string) {
	t.Helper()
	page, err := os.ReadFile("../../../docs/operations/restore.md")
	if err != nil {
		t.Fatal(err)
	}
	found := regexp.MustCompile("(?s)<!-- drill: " + name + " -->\\s+```sh\n(.*?)```").FindSubmatch(page)
	if found == nil {
		t.Fatalf("docs/operations/restore.md has no commands marked %q", name)
	}
	dir := filepath.Join(s.dir, "operator")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "sh", "-euc", string(found[1]))
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "REDIS="+s.c.RedisURL(), "DATA="+s.c.RedisDir)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", name, err, out)
	}
}

// restored loses all that Redis had, and brings an older backup back under the
// players. Their rooms are as they were, and cold is as it was at the backup.
func (s *stage) restored(t *testing.T, cold string) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	before := s.saved(ctx, t)
	s.restartRedis(ctx, t, func(t *testing.T) {
		if err := os.RemoveAll(filepath.Join(s.c.RedisDir, files)); err != nil {
			t.Fatal(err)
		}
		s.operate(t, "restore")
	})
	s.savedAgain(ctx, t, before)
	r, err := s.guest.Join(ctx, wire.ModeJoin, "ledger-brief", cold, nil)
	if err != nil {
		t.Fatalf("a room that only the backup has: %v", err)
	}
	answer, err := r.Request(ctx, []byte(`{"c":"guest","n":2}`))
	var n ledger.Note
	if err != nil || json.Unmarshal(answer, &n) != nil || n.Total != 2 {
		t.Errorf("a room that only the backup has answers %s, %v: want its second input", answer, err)
	}
	if err := r.Leave(ctx); err != nil {
		t.Error(err)
	}
	s.coldRoom(ctx, t, "new-after-the-restore")
	s.caughtUp(ctx, t)
}

// savedAgain waits until the store has all rooms as they were, or later.
func (s *stage) savedAgain(ctx context.Context, t *testing.T, before map[string]save) {
	t.Helper()
	back := time.Now()
	behind := func() (rooms []string) {
		now := s.saved(ctx, t)
		for room, was := range before {
			if now[room].before(was) {
				rooms = append(rooms, room)
			}
		}
		return rooms
	}
	lost := len(behind())
	for left := behind(); len(left) > 0; left = behind() {
		if stall.Since(back) > 2*time.Second+slack {
			t.Fatalf("%d rooms are not saved again %s after Redis came back: %v", len(left), time.Since(back), left)
		}
		cluster.Sleep(ctx, 20*time.Millisecond)
	}
	t.Logf("of %d rooms, %d were seen to be behind; all were saved again %.2f s after Redis was back",
		len(before), lost, time.Since(back).Seconds())
}
