//go:build linux

package serve

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/limpet-games/limpet/internal/cli"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/supervisor/datadir"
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
	must(t, os.CopyFS(old, fstest.MapFS{"both.pem": {Data: []byte("pem")}, gameEnvEntry: {Data: []byte("A=b")}}))
	pem := filepath.Join(old, "both.pem")
	s := parse("--data", old, "--tls-cert", pem, "--tls-key", pem, "--hosts", "3", "--origins", "https://a.example", "--", "--checkpoint-keys-file="+pem)
	files, err := newSettingsSaver(s, a.name, datadir.Dir(old)).files()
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
		"--checkpoint-keys-file=" + dir.Path(settingsDir, "host-checkpoint-keys-file"), quote(v.config() + "/tls-key.restored"),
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

func TestBackupFilesLackTheCredentialsOfTheBucket(t *testing.T) {
	dir, unpacked := dataWith(t, "key"), datadir.Dir(t.TempDir())
	to, err := parseDestination("s3://hidden:hidden/@games/a?endpoint=http://127.0.0.1:1&token=hidden")
	must(t, err)
	must(t, to.prepare(dir))
	var backup bytes.Buffer
	must(t, writeBackup(t.Context(), datadir.Found{Dir: dir, State: datadir.State{Redis: true}}, "", &backup))
	must(t, unpackBackup(t.Context(), &backup, unpacked))
	if got, err := lastDestination(unpacked); !strings.HasPrefix(string(got), "s3://games/a?") || strings.Contains(string(got), "hidden") {
		t.Errorf("got %q, %v", got, err)
	}
}
