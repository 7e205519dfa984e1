//go:build linux

package serve

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
)

func TestBackupsLeaveOnlyUnderAKeyThatTheOperatorHas(t *testing.T) {
	given, err := remote.NewKey()
	must(t, err)
	const (
		none      = iota
		generated // by an earlier release
		printed
	)
	for name, c := range map[string]struct {
		held               int
		samePath           bool
		flag               string // OWN is the server's key file, and HELD its contents
		refusal            string
		doubts, takes, bad bool // bad: ps warns of the key
	}{
		"a new server":                     {refusal: "--new-key"},
		"a new server with a key":          {flag: given.Text(), takes: true},
		"a new server with a missing file": {flag: "missing.key", refusal: "missing.key"},
		"an old server":                    {held: generated, samePath: true, bad: true},
		"an old server with its own file":  {held: generated, samePath: true, flag: "OWN", bad: true},
		"an old server with its key":       {held: generated, samePath: true, flag: "HELD"},
		"an old server with another key":   {held: generated, samePath: true, flag: given.Text(), doubts: true, bad: true},
		"the file was taken away":          {held: printed, samePath: true, flag: "missing.key"},
		"a new path":                       {held: printed},
		"a new path with an unsaved key":   {held: generated, refusal: "--print-key"},
		"a new path with a new key":        {held: generated, flag: given.Text(), takes: true},
	} {
		t.Run(name, func(t *testing.T) {
			dir, s := datadir.Dir(t.TempDir()), settings{backupTo: offsite.Destination(t.TempDir())}
			must(t, initData(dir))
			var want remote.Key
			if c.held != none {
				last := offsite.Destination(t.TempDir())
				if c.samePath {
					last = s.backupTo
				}
				must(t, last.Prepare(dir))
				want, err = offsite.KeyOf(dir)
				must(t, err)
				s.backupKey = strings.NewReplacer("OWN", dir.Path(datadir.BackupKey), "HELD", want.Text()).Replace(c.flag)
			} else {
				s.backupKey = c.flag
			}
			if c.held == printed {
				must(t, offsite.MarkKeySaved(dir))
			}

			err := s.takeBackupKey(t.Context(), "mygame", dir)
			if c.refusal != "" {
				if err == nil || !strings.Contains(err.Error(), c.refusal) {
					t.Errorf("got %v, want a refusal with %q", err, c.refusal)
				}
				return
			}
			must(t, errors.Join(err, s.backupTo.Prepare(dir)))
			if c.takes && c.held != none {
				kept, err := filepath.Glob(dir.Path(datadir.BackupKey) + ".until-*")
				must(t, err)
				text, err := os.ReadFile(strings.Join(kept, ""))
				if err != nil || !strings.Contains(string(text), want.Text()) {
					t.Errorf("the previous key is not in %v: %v", kept, err)
				}
			}
			if c.takes {
				want = given
			}
			got, err := offsite.KeyOf(dir)
			must(t, err)
			if got.Text() != want.Text() || offsite.KeyUnsaved(dir) != c.bad || (s.doubts != nil) != c.doubts {
				t.Errorf("the right key: %t, unsaved: %t, doubts: %q", got.Text() == want.Text(), offsite.KeyUnsaved(dir), s.doubts)
			}
		})
	}
}
