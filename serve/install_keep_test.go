//go:build linux

package serve

import (
	"io"
	"maps"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/program/cli"
)

// planInstall returns the service that install would write over old, and what it says about that.
func planInstall(t *testing.T, old *service, args string) (v service, said string) {
	t.Helper()
	return planImport(t, old, nil, args)
}

// planImport is planInstall with --settings-file.
func planImport(t *testing.T, old *service, im *imported, args string) (v service, said string) {
	t.Helper()
	env := os.Environ()
	defer func() {
		os.Clearenv()
		for _, entry := range env {
			name, value, _ := strings.Cut(entry, "=")
			must(t, os.Setenv(name, value))
		}
	}()
	s, err := newSettings("install", "")
	must(t, err)
	k := keeper{imported: im}
	var m membership
	if old != nil {
		k.installed, err = old.plannedSettings()
		must(t, err)
	}
	k.register(s.flags)
	m.register(s.flags)
	must(t, k.setDefaults(s, strings.Fields(args)))
	if _, ok := s.parse(strings.Fields(args), cli.Streams{Out: io.Discard, Err: t.Output()}); !ok {
		t.Fatalf("%q is rejected", args)
	}
	v, err = planService("mygame", s, &m, &k)
	must(t, err)
	must(t, k.showChanges(v, func(line string) { said += line + "\n" }))
	return v, said
}

func TestInstallWithoutFlagsChangesNothing(t *testing.T) {
	awkward, certificate := awkwardService(t)
	awkward.settings = append(awkward.settings, "TZ=Asia/Tokyo")
	t.Setenv("LIMPET_TLS_CERT", certificate)
	both, _ := planInstall(t, nil, "--join 127.0.0.1 --redis redis://db --name one -- --word")
	must(t, os.Unsetenv("LIMPET_TLS_CERT"))
	host, _ := planInstall(t, nil, "--join 127.0.0.1 --redis redis://db --data /srv/game --ops 127.0.0.1:9 --backup-to /mnt/safe --backup-every 5s")
	gateway, _ := planInstall(t, nil, "--join 127.0.0.1 --domain play.example --name two --no-guests")
	must(t, os.Unsetenv("LIMPET_MAX_ROOMS"))
	for _, old := range []service{awkward, both, host, gateway} {
		v, said := planInstall(t, &old, "")
		before, err := old.plannedSettings()
		must(t, err)
		after, err := v.plannedSettings()
		must(t, err)
		if !reflect.DeepEqual(after, before) || v.files()[0] != old.files()[0] || after.get("max-rooms") != "50" {
			t.Errorf("%s\n%v\nbecomes\n%v", said, old.files(), v.files())
		}
	}
}

func TestInstallShowsWhatChanges(t *testing.T) {
	for _, entry := range saved(os.Environ()) { // install would list them too
		name, _, _ := strings.Cut(entry, "=")
		t.Setenv(name, "")
	}
	const bucket = "s3://id:hush@games/a?endpoint=http://127.0.0.1:1&token=hush"
	v, _ := planInstall(t, nil, "--domain play.example --hosts 3 --alert-url http://127.0.0.1/hush --backup-to "+bucket+" -- --word hush")
	for _, step := range [][2]string{
		{"--heartbeat-url http://127.0.0.1/hush", "adds heartbeat-url: http://127.0.0.1/***\nkeeps alert-url, backup-to, data, domain, hosts, the arg"},
		{"--alert-url off", "changes alert-url: http://127.0.0.1/*** -> off\n"},
		{"--unset hosts --unset=LIMPET_ALERT_URL --", "removes alert-url: off\nremoves hosts: 3\nremoves the arguments"},
		{"--join 127.0.0.1 --redis redis://:hush@db", "keeps backup-to, data, domain, heartbeat-url ("},
		{"--unset join", "keeps backup-to, data, domain, heartbeat-url, redis ("},
	} {
		var said string
		if v, said = planInstall(t, &v, step[0]); !strings.Contains(said, step[1]) || strings.Contains(said, "hush") {
			t.Errorf("install %s says:\n%s", step[0], said)
		}
	}
	if v.nodes != nil {
		t.Error("the machine has not returned to serve")
	}
}

func TestSettingsThatWereEditedByHand(t *testing.T) {
	got := parseVariables("# A=no\n;B=no\nA=one two \r\n B = 'a \"$b'\nC=\"x\nD=\\\"y\\z\"\nE=a\\\nb\nF=\nG=1\nG=2")
	if want := (variables{"A": "one two", "B": `a "$b`, "C": "x\nD=\"y\\z", "E": "ab", "F": "", "G": "2"}); !maps.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestDoubtfulValues(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, os.Mkdir("used", 0o700))
	dir := datadir.Dir(t.TempDir())
	must(t, os.WriteFile(dir.Path(keepRoomsFile), []byte("10m"), 0o600))
	outcome := func(s *settings, err error) string {
		switch {
		case err != nil:
			return "rejects"
		case len(s.doubts) > 0:
			return "doubts"
		}
		return "accepts"
	}
	k := &keeper{installed: installedSettings{variables{"LIMPET_BACKUP_KEEP": "3m"}, []string{"--keep-rooms=10m"}}}
	for args, want := range map[string]string{ // what install and serve do
		"--backup-keep 180d --backup-to off":                      "accepts accepts",
		"--backup-keep 6m0s --backup-every 5s":                    "accepts accepts",
		"--backup-keep 6m":                                        "rejects doubts",
		"--backup-keep 3m":                                        "doubts doubts",
		"--backup-keep 1h --backup-every 7d":                      "rejects doubts",
		"-- --keep-rooms 6m":                                      "rejects rejects",
		"-- --keep-rooms 10m":                                     "doubts doubts",
		"--backup-to my-bucket/mygame":                            "rejects rejects",
		"--backup-to OFF":                                         "rejects rejects",
		"--backup-to used":                                        "doubts doubts",
		"--backup-to ./unmounted/mygame":                          "doubts doubts",
		"--heartbeat-url http://127.0.0.1/api/webhooks/1/a":       "rejects doubts",
		"--backup-to s3://k:s@games?token=t&endpoint=127.0.0.1:1": "rejects doubts",
	} {
		install, serve := parsed(t, strings.Fields(args)...), parsed(t, strings.Fields(args)...)
		if got := outcome(install, install.questionInstall(dir, k, false)) + " " + outcome(serve, serve.questionStart(dir)); got != want {
			t.Errorf("%s: got %q, want %q", args, got, want)
		}
		if args == "--backup-keep 6m" && serve.backups.Keep < 184*24*time.Hour {
			t.Errorf("%s keeps only %v", args, serve.backups.Keep)
		}
	}
}
