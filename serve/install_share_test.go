//go:build linux

package serve

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"

	"github.com/limpet-games/limpet/internal/node/datadir"
)

// printed returns the file with the shared settings of a first machine, which is gone afterwards.
func printed(t *testing.T, args string) string {
	home := t.TempDir()
	must(t, os.CopyFS(home, fstest.MapFS{
		datadir.ClusterKey: {Data: []byte("cluster")}, datadir.BackupKey: {Data: []byte("backup")},
		"game.env": {Data: []byte("A=b")}, "login.key": {Data: []byte("login")}, "checkpoints.key": {Data: []byte("checkpoints")},
	}))
	first, _ := planInstall(t, nil, strings.ReplaceAll("--join 127.0.0.1 --name one --data HOME "+args, "HOME", home))
	installed, err := first.plannedSettings()
	must(t, err)
	installed.variables["TZ"] = "Asia/Tokyo"
	shared, err := installed.shared("mygame", filepath.Join(home, "game.env"))
	must(t, err)
	text, err := json.Marshal(shared)
	must(t, err)
	file := filepath.Join(t.TempDir(), "settings.json")
	must(t, os.WriteFile(file, append([]byte("a package of the game prints\n"), text...), 0o600))
	must(t, os.RemoveAll(home))
	return file
}

func TestSettingsAreReadAsShellsSaveThem(t *testing.T) {
	path := printed(t, "--redis redis://db")
	text, err := os.ReadFile(path)
	must(t, err)
	for _, saved := range []encoding.Encoding{unicode.UTF8BOM, unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), unicode.UTF16(unicode.BigEndian, unicode.UseBOM)} {
		raw, err := saved.NewEncoder().Bytes(append(text, "\r\n"...))
		must(t, errors.Join(err, os.WriteFile(path, raw, 0o600)))
		if _, err := importSettings("mygame", path, t.TempDir()); err != nil {
			t.Errorf("%v: %v", saved, err)
		}
	}
}

func TestNewMachineGetsTheGamesSettings(t *testing.T) {
	const bucket = "s3://id:hush@games/a?endpoint=http://127.0.0.1:1"
	from := printed(t, "--redis redis://:hush@db --domain play.example --alert-url http://127.0.0.1/alerts --backup-to "+bucket+
		" --auth-keys HS256:HOME/login.key -- --checkpoint-keys-file checkpoints.key --word")
	im, err := importSettings("mygame", from, t.TempDir())
	must(t, err)
	data := datadir.Dir(t.TempDir())
	old, _ := planInstall(t, nil, "--join 127.0.0.1 --redis redis://old --name two --heartbeat-url http://127.0.0.1/old --data "+string(data))
	v, said := planImport(t, &old, im, "")
	if len(v.nodes) != 1 || v.nodes[0].role != hostRole || strings.Contains(said, "hush") {
		t.Fatalf("the machine gets %+v, and install says:\n%s", v.nodes, said)
	}
	host := parseVariables(v.files()[1].text)
	for flag, want := range map[string]string{
		"redis": "redis://:hush@db", "join": "127.0.0.1:7400", "alert-url": "http://127.0.0.1/alerts", "backup-key": data.Path(datadir.BackupKey),
		"name": "two", "domain": "", "heartbeat-url": "",
	} {
		if got := host.get(flag); got != want {
			t.Errorf("%s is %q, want %q", flag, got, want)
		}
	}
	if !strings.HasPrefix(host.get("backup-to"), "s3://id:hush@games/a") || host["TZ"] != "Asia/Tokyo" || v.hostArgs[2] != "--word" {
		t.Errorf("the host has %v and %q", host, v.hostArgs)
	}
	for path, want := range map[string]string{
		im.get("cluster-key-file"): "cluster", strings.TrimPrefix(host.get("auth-keys"), "HS256:"): "login", v.hostArgs[1]: "checkpoints",
	} {
		if got, err := os.ReadFile(path); string(got) != want {
			t.Errorf("%s has %q, want %q: %v", path, got, want, err)
		}
	}
	if string(v.backupKey) != "backup" || !slices.Contains(v.adopted, file{v.gameEnv(), 0o600, "A=b"}) {
		t.Errorf("the machine gets the key %q and the files %v", v.backupKey, v.adopted)
	}

	gateway, _ := planImport(t, nil, im, "--unset redis --domain play.example --data "+string(data))
	if text := gateway.files()[1].text; len(gateway.nodes) != 1 || !strings.Contains(text, "LIMPET_AUTH_KEYS") || strings.Contains(text, "hush") {
		t.Errorf("a second gateway gets:\n%s", text)
	}
}

func TestSettingsThatDoNotSuitANewMachine(t *testing.T) {
	from := printed(t, "--redis redis://127.0.0.1 --backup-to "+t.TempDir())
	if _, err := importSettings("other", from, t.TempDir()); err == nil {
		t.Error("another game takes the settings")
	}
	im, err := importSettings("mygame", from, t.TempDir())
	must(t, err)
	if im.get("backup-to") != "" || len(im.notes) != 1 {
		t.Errorf("the machine backs up to its own disk: %+v", im)
	}
	im.set("join", "192.0.2.1:7400")
	if im.checkRedis(&settings{redis: im.get("redis")}) == nil || im.checkRedis(&settings{redis: "redis://db"}) != nil {
		t.Error("want an error only for the other machine's loopback")
	}
	v := service{name: "mygame", data: datadir.Dir(t.TempDir())}
	must(t, os.CopyFS(string(v.data), fstest.MapFS{datadir.BackupKey: {Data: []byte("its own")}}))
	if im.adopt(&v) == nil {
		t.Error("the machine's own key of backups is replaced")
	}
	must(t, os.Truncate(from, 100))
	if _, err := importSettings("mygame", from, t.TempDir()); err == nil {
		t.Error("a part of the file is taken")
	}
}
