//go:build linux

package serve

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/backup/bucket"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
	"github.com/limpet-games/limpet/internal/ops/backup/recovery"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
	"github.com/limpet-games/limpet/internal/program/cli"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
)

func TestInstallTakesRestoredSettings(t *testing.T) {
	for _, flag := range []string{"tls-cert", "tls-key", "hosts", "origins"} {
		t.Setenv(flags.EnvName(flag), "") // to restore it afterwards
		must(t, os.Unsetenv(flags.EnvName(flag)))
	}
	a, old, dir := &app{name: "restore-test"}, t.TempDir(), datadir.Dir(t.TempDir())
	parse := func(args ...string) *settings {
		s, err := newSettings("install", "")
		must(t, err)
		must(t, s.inherit(a, args))
		if _, ok := s.parse(args, cli.Streams{Out: io.Discard, Err: t.Output()}); !ok {
			t.Fatalf("%v is rejected", args)
		}
		return s
	}
	must(t, os.CopyFS(old, fstest.MapFS{"both.pem": {Data: []byte("pem")}, offsite.GameEnvFile: {Data: []byte("A=b")}}))
	pem := filepath.Join(old, "both.pem")
	s := parse("--data", old, "--tls-cert", pem, "--tls-key", pem, "--hosts", "3", "--origins", "https://a.example", "--", "--checkpoint-keys-file="+pem)
	files, err := s.forBackups(a.name, datadir.Dir(old))()
	must(t, err)
	for _, f := range files {
		var text strings.Builder
		must(t, f.Write(&text))
		must(t, os.CopyFS(string(dir), fstest.MapFS{f.Name: {Data: []byte(text.String())}}))
	}
	must(t, os.RemoveAll(old))

	v, err := newService(a.name, parse("--data="+string(dir), "--hosts", "1", "--backup-to", "/mnt/100% safe"))
	must(t, err)
	text := v.unitText() + strings.Join(v.settings, "\n")
	for _, want := range []string{
		"LIMPET_HOSTS=1", "LIMPET_ORIGINS=https://a.example", `BindPaths="-/mnt/100%% safe"`, quote(v.gameEnv()) + " " + v.gameEnvCopy(),
		"--checkpoint-keys-file=" + dir.Path(datadir.RestoredSettings, "host-checkpoint-keys-file"), quote(v.config() + "/tls-key.restored"),
	} {
		if !strings.Contains(text, want) {
			t.Errorf("no %s in\n%s", want, text)
		}
	}
	for _, want := range []file{{v.gameEnv(), 0o600, "A=b"}, {v.config() + "/tls-key.restored", 0o600, "pem"}} {
		if !slices.Contains(v.adopted, want) {
			t.Errorf("no %v in %v", want, v.adopted)
		}
	}
}

func TestTrialDoesNotSpeakForItsOriginal(t *testing.T) {
	const bucketDir, beat = "/mnt/real", "http://127.0.0.1/real"
	for name, c := range map[string]struct {
		testCopy bool
		args     []string // of the first start; the second has none
		to       offsite.Destination
		beats    bool
	}{
		"a replacement":  {false, nil, bucketDir, true},
		"no heartbeat":   {false, []string{"--heartbeat-url", "off"}, bucketDir, false},
		"no bucket":      {false, []string{"--backup-to", "off"}, "", false},
		"another bucket": {false, []string{"--backup-to", "/mnt/trial"}, "/mnt/trial", false},
		"on request":     {false, []string{"--backup-to", "/mnt/new", "--heartbeat-url", beat}, "/mnt/new", true},
		"a test copy":    {true, []string{"--backup-to", bucketDir, "--heartbeat-url", beat}, "", false},
	} {
		dir, files := datadir.Dir(t.TempDir()), fstest.MapFS{offsite.SettingsFile: {}, datadir.BackupURL: {}}
		if c.testCopy {
			files[datadir.TestCopy] = new(fstest.MapFile)
		}
		must(t, os.CopyFS(string(dir), files))
		must(t, offsite.Settings{Variables: []string{setting("backup-to", bucketDir), setting("heartbeat-url", beat)}}.Write(dir))
		must(t, remote.Standing{}.Inherit(dir.Path(datadir.Remote), remote.ID{}, ""))
		for start, args := range [][]string{c.args, nil} {
			for _, flag := range offsite.Outward {
				t.Setenv(flags.EnvName(flag), "") // to restore it afterwards
				must(t, os.Unsetenv(flags.EnvName(flag)))
			}
			s, err := newSettings("serve", "")
			args = append(args, "--data", string(dir))
			must(t, errors.Join(err, s.inherit(&app{name: "restore-test"}, args)))
			_, ok := s.parse(args, cli.Streams{Out: io.Discard, Err: t.Output()})
			cmd := exec.Cmd{Env: s.hostEnv(dir)}
			if beats := slices.Contains(cmd.Environ(), setting("heartbeat-url", beat)); !ok || s.backupTo != c.to || beats != c.beats {
				t.Errorf("%s: start %d backs up to %q, and sends heartbeats: %t", name, start+1, s.backupTo, beats)
			}
			must(t, s.rememberOutward(dir))
		}
	}
}

func TestListNamesTheServerOfEachBackup(t *testing.T) {
	to := t.TempDir()
	key, err := remote.NewKey()
	must(t, err)
	for _, name := range []string{"ash", "elm"} {
		dir, store := t.TempDir(), t.TempDir()
		empty, err := sqlitestore.OpenMirror(t.Context(), store)
		must(t, err)
		must(t, empty.Close())
		must(t, remote.TakeOver(dir))
		u := remote.NewUploader(remote.Config{
			Repository: remote.Repository{Bucket: bucket.Dir(to), Key: key}, Server: name, Dir: dir, Every: time.Minute, Keep: time.Hour,
			Files: func(context.Context) ([]remote.File, error) { return nil, nil }, Store: store,
		})
		_, err = u.BackUp(t.Context())
		u.Close()
		must(t, err)
	}
	for given, want := range map[string][2]string{key.Text(): {"by ash", "by elm"}, "": {"by server 1", "by server 2"}} {
		var out strings.Builder
		must(t, printBackups(t.Context(), recovery.Request{Dir: datadir.Dir(t.TempDir()), From: to, Key: given}, &out))
		if first, second, _ := strings.Cut(out.String(), "\n"); !strings.Contains(first, want[0]) || !strings.Contains(second, want[1]) {
			t.Errorf("want %q in\n%s", want, &out)
		}
	}
}
