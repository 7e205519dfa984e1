//go:build linux

package recovery

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/supervisor"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
)

func TestRestoreWarnsOfABuildThatWasRolledBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		original := newOriginal(t)
		deploy := func(record string) map[string]Request {
			must(t, supervisor.WriteFile(original.dir.Path(datadir.BuildRecord), []byte(record)))
			time.Sleep(2 * remote.Interval)
			return original.now()
		}
		good, bad := deploy(`{"current":"good"}`), deploy(`{"current":"bad"}`)
		deploy(`{"current":"good","rolled_back":["bad"]}`)
		original.stop()
		warns := func(s *server, r Request, want int) {
			t.Helper()
			if notes := s.restore(original, r); strings.Count(notes, "ROLLED BACK") != want {
				t.Errorf("want %d warnings in:\n%s", want, notes)
			}
		}
		warns(newMachine(t, original.bucket), good["time"], 0)
		warns(newMachine(t, original.bucket), bad["time"], 1)
		warns(original, bad["file"], 1)
	})
}
