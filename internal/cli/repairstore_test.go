package cli

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	testwait "github.com/limpet-games/limpet/internal/testkit/wait"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/wire"
)

func TestDamagedStoreIsBackedUpAndRepaired(t *testing.T) {
	ctx, dir, backup := testwait.Context(t), t.TempDir(), filepath.Join(t.TempDir(), "backup")
	s, err := sqlitestore.Open(ctx, dir, sqlitestore.Config{})
	if err != nil {
		t.Fatal(err)
	}
	_, err = s.Claim(ctx, []snapshot.ClaimRequest{{Room: "wallet/ann", Holder: "h#1/1", Nonce: 1, Mode: wire.ModeCreate}})
	err = errors.Join(err, s.Shut())
	file, errOpen := os.OpenFile(filepath.Join(dir, sqlitestore.FileName), os.O_WRONLY, 0)
	_, errWrite := file.WriteAt(make([]byte, 4096), 4096) // the page of the rooms
	if err := errors.Join(err, errOpen, errWrite, file.Close()); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		args   []string
		status int
		says   string
	}{
		{[]string{"backup", backup}, 3, `unreadable rooms: "wallet/ann"`},
		{[]string{"repair-store"}, 0, "lost        wallet/ann\nrepaired"},
		{[]string{"repair-store"}, 0, "is sound"},
	} {
		if status, out, errOut := say(append(step.args, "--data", dir)...); status != step.status || !strings.Contains(out+errOut, step.says) {
			t.Errorf("%v: status %d, %q, %q", step.args, status, out, errOut)
		}
	}
}
