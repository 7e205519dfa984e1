//go:build integration && linux && amd64

package frozen

import (
	"bytes"
	"database/sql"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/redisstore"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/snapshot/storetest"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

var age = flag.Duration("age", time.Hour, "how old the data on SQLite is when the game opens it; after a week, its copies have expired")

// forms lists the forms in which releases keep data, and what an operator does to serve each.
var forms = []struct {
	name    string
	since   version.Release
	prepare func(*thawed)
}{
	{"folder", 7, (*thawed).useFolder},
	{"redis", 7, (*thawed).fillRedis},
	{"backup", 9, (*thawed).restoreCarried},
	{"database", 9, func(d *thawed) { d.run("restore", "backup.db", "--data", "data/store") }},
	{"bucket", 11, (*thawed).restoreBucket},
	{"redis-bucket", 11, (*thawed).restoreToRedis},
	{"cluster-bucket", 13, (*thawed).restoreToRedis},
}

func TestDataOfEveryReleaseOpensWhole(t *testing.T) {
	game, err := cluster.Program(t.Context(), t.TempDir(), "test/frozen/game", "-ldflags=-w -checklinkname=0")
	must(t, err)
	list, err := os.ReadFile("../releases.txt")
	must(t, err)
	for line := range strings.Lines(string(list)) {
		name, _, _ := strings.Cut(line, " ")
		release, isRelease := version.ReleaseOf(name)
		for _, form := range forms {
			if !isRelease || release < form.since || form.name == "database" && release > lastWithFiles {
				continue
			}
			t.Run(name+"/"+form.name, func(t *testing.T) {
				t.Parallel()
				d := thaw(t, game, release, name, form.name)
				form.prepare(d)
				d.rehearse()
				d.serve()
				if form.name == "redis-bucket" && release < 13 { // these backups have no reminders, so only a visit starts a room
					d.play("purse/task", "purse/alarm", "purse/failed")
				}
				d.checkPendingWork()
				d.checkRooms()
				d.checkPlayers()
				d.checkRepairs()
			})
		}
	}
}

// thawed is one form of a release's data, unpacked for today's build of the game.
type thawed struct {
	*testing.T
	game     string
	release  version.Release
	form     string
	frozenAt time.Time
	dir      string
	env      []string
	redis    string // its URL, if the rooms are there
	server   *cluster.Server
}

func thaw(t *testing.T, game string, release version.Release, name, form string) *thawed {
	d := &thawed{T: t, game: game, release: release, form: form, dir: t.TempDir()}
	file, err := os.ReadFile(filepath.Join("testdata", name, form+".tar.zst"))
	must(t, err)
	content, err := zstd.NewReader(bytes.NewReader(file))
	must(t, err)
	defer content.Close()
	tar := exec.CommandContext(t.Context(), "tar", "-x", "--no-same-owner", "-C", d.dir)
	tar.Stdin, tar.Stderr = content, t.Output()
	must(t, errors.Join(tar.Run(), os.Mkdir(d.path("finished"), 0o700)))

	d.frozenAt, err = time.Parse(time.RFC3339, d.read("time"))
	must(t, err)
	d.env = []string{"FINISHED=" + d.path("finished"), "XDG_STATE_HOME=" + d.dir, "LIMPET_CONFIG_DIR=" + os.DevNull, "LIMPET_MAX_CPU=0"}
	if !strings.Contains(form, "redis") && !strings.Contains(form, "cluster") { // with Redis, hosts follow its clock
		d.env = append(d.env, "CLOCK_SHIFT="+time.Until(d.frozenAt.Add(*age)).String())
	}
	return d
}

func (d *thawed) path(name string) string { return filepath.Join(d.dir, name) }

func (d *thawed) read(name string) string {
	text, err := os.ReadFile(d.path(name))
	must(d.T, err)
	return strings.TrimSpace(string(text))
}

// run runs a command of the game, and returns its standard output.
func (d *thawed) run(args ...string) string {
	d.Helper()
	var said bytes.Buffer
	cmd := exec.CommandContext(d.Context(), d.game, args...)
	cmd.Dir, cmd.Env, cmd.Stderr = d.dir, append(os.Environ(), d.env...), &said
	out, err := cmd.Output()
	if err != nil {
		d.Fatalf("%s: %v\n%s%s", args, err, out, &said)
	}
	return string(out)
}

// admin runs an operators' command, and decodes its JSON.
func (d *thawed) admin(result any, args ...string) {
	d.Helper()
	must(d.T, json.Unmarshal([]byte(d.run(append(args, "--json", "--data", "data")...)), result))
}

func (d *thawed) useFolder() {
	inspected := d.TempDir() // reading recovers the files, which is the server's job
	must(d.T, os.CopyFS(inspected, os.DirFS(d.path("data/store"))))
	store, err := sqlitestore.OpenReadOnly(d.Context(), inspected, sqlitestore.Config{})
	must(d.T, err)
	d.checkCrashed(store)
	if d.release >= 14 {
		d.checkLogsAreNeeded()
	}
}

// checkLogsAreNeeded checks that the hosts' logs have confirmed writes which the database lacks.
func (d *thawed) checkLogsAreNeeded() {
	lastEntry := func(keepLogs bool) uint64 {
		dir := d.TempDir()
		must(d.T, os.CopyFS(dir, os.DirFS(d.path("data/store"))))
		if !keepLogs {
			db, err := sql.Open("sqlite", filepath.Join(dir, sqlitestore.FileName))
			must(d.T, err)
			_, err = db.ExecContext(d.Context(), "DELETE FROM _logged; DELETE FROM _log")
			must(d.T, errors.Join(err, db.Close()))
		}
		store, err := sqlitestore.OpenReadOnly(d.Context(), dir, sqlitestore.Config{})
		must(d.T, err)
		loaded, err := store.Load(d.Context(), []wire.RoomID{"purse/live"})
		must(d.T, errors.Join(err, store.Shut()))
		must(d.T, loaded[0].Err)
		return loaded[0].Journal.Last()
	}
	if with, without := lastEntry(true), lastEntry(false); with <= without {
		d.Errorf("purse/live has %d entries with the logs, and %d without them", with, without)
	}
}

func (d *thawed) startRedis() *storetest.Redis {
	url, server := storetest.StartRedis(d.T, "--appendonly", "yes")
	d.redis = url
	return server
}

// keepCopies postpones the expiry of copies by centuries. It follows Redis's clock, which the tests cannot shift.
const keepCopies = `
for _, key in ipairs(redis.call('KEYS', '*:copies')) do
  for _, field in ipairs(redis.call('HKEYS', key)) do
    redis.call('HSET', key, '9' .. field:sub(2), redis.call('HGET', key, field))
    redis.call('HDEL', key, field)
  end
end
return 'OK'`

func (d *thawed) fillRedis() {
	commands, err := os.ReadFile(d.path("commands"))
	must(d.T, err)
	host, port, _ := strings.Cut(d.startRedis().Addr, ":")
	fill := exec.CommandContext(d.Context(), "redis-cli", "-h", host, "-p", port, "--pipe")
	fill.Stdin = bytes.NewReader(commands)
	if out, err := fill.CombinedOutput(); err != nil {
		d.Fatalf("%v\n%s", err, out)
	}
	if out, err := exec.CommandContext(d.Context(), "redis-cli", "-u", d.redis, "eval", keepCopies, "0").Output(); string(out) != "OK\n" {
		d.Fatalf("%v\n%s", err, out)
	}
	if d.release >= 14 && !bytes.Contains(commands, []byte("{limpet}:owner")) {
		d.Error("the store has no owner")
	}
	store, err := redisstore.New(d.redis, redisstore.Config{})
	must(d.T, err)
	if d.release >= 11 {
		copies, err := store.ListCopies(d.Context(), []wire.RoomID{"purse/edited"})
		if err != nil || len(copies[0]) == 0 {
			d.Errorf("purse/edited has no copy: %v", err)
		}
	}
	d.checkCrashed(store)
}

// checkCrashed checks that the release has crashed with something to recover: a journal, and deltas if it writes any.
func (d *thawed) checkCrashed(store snapshot.Store) {
	rooms := []wire.RoomID{"purse/live"}
	if d.release >= 13 {
		rooms = append(rooms, "chest/live", "field/live")
	}
	loaded, err := store.Load(d.Context(), rooms)
	must(d.T, errors.Join(err, store.Shut()))
	for i, room := range loaded {
		if room.Err != nil || len(room.Journal.Entries) == 0 {
			d.Errorf("%s has no entries after its checkpoint: %v", rooms[i], room.Err)
		}
	}
}

// lastWithFiles is the last release whose backup command writes a file, and not a directory.
const lastWithFiles = 13

func (d *thawed) restoreCarried() {
	name := "backup"
	if d.release <= lastWithFiles {
		name = "backup.tar.gz"
	}
	d.run("restore", name, "--data", "data")
}

func (d *thawed) restoreBucket() {
	d.run("restore", d.path("bucket"), "--backup-key", "backup.key", "--data", "data")
}

func (d *thawed) restoreToRedis() {
	d.startRedis()
	d.run("restore", d.path("bucket"), "--backup-key", "backup.key", "--data", "data", "--redis", d.redis)
}

// rehearse reads the store before any host has migrated it.
func (d *thawed) rehearse() {
	if d.redis != "" {
		d.run("rehearse", "--redis", d.redis)
	} else {
		d.run("rehearse", "--data", "data/store")
	}
}

func (d *thawed) serve() {
	cfg := cluster.ServeConfig{Game: d.game, Dir: d.dir, Env: d.env, Flags: []string{"--hosts", "1", "--backup-to", "off", "--backup-every", "0"}}
	if d.redis != "" {
		cfg.Flags = append(cfg.Flags, "--redis", d.redis)
	}
	if _, err := os.Stat(d.path("data/secrets/cluster.key")); errors.Is(err, fs.ErrNotExist) {
		cfg.Env = append(cfg.Env, "LIMPET_CLUSTER_KEY="+d.read("cluster.key"))
	}
	d.Cleanup(func() {
		if d.Failed() {
			d.Log(d.read("serve.log"))
		}
	})
	var err error
	d.server, err = cluster.Serve(wait.Context(d), cfg)
	must(d.T, err)
	d.Cleanup(func() { must(d.T, d.server.Stop()) })
}

// play takes arguments of the form ROOM or ROOM=ACTION, and returns a line with each room's state.
func (d *thawed) play(args ...string) []string {
	d.Helper()
	return strings.Split(strings.TrimSpace(d.run(append([]string{"play", d.server.URL, "leave"}, args...)...)), "\n")
}

func (d *thawed) goldOf(arg string) int {
	d.Helper()
	var state struct{ Gold int }
	_, text, _ := strings.Cut(d.play(arg)[0], " ")
	must(d.T, json.Unmarshal([]byte(text), &state))
	return state.Gold
}

// checkPendingWork waits for a task, an alarm and a failed call, in rooms that nobody visits.
func (d *thawed) checkPendingWork() {
	if d.redis != "" && time.Now().Before(d.frozenAt) {
		d.Log("this machine's date is before that of the data, so no work is due")
		return
	}
	for room, since := range map[string]version.Release{"task": 8, "alarm": 9, "failed": 10} {
		if d.release >= since {
			wait.Until(d, "the work of purse/"+room, func() bool {
				_, err := os.Stat(d.path("finished/" + room))
				return err == nil
			})
		}
	}
}

// checkRooms compares each room with what its player has last seen, and plays on.
func (d *thawed) checkRooms() {
	seen := strings.Split(d.read("seen"), "\n")
	var rooms []string
	for _, line := range seen {
		room, _, _ := strings.Cut(line, " ")
		rooms = append(rooms, room)
	}
	for i, got := range d.play(rooms...) {
		if got != seen[i] {
			d.Errorf("got  %.400s\nwant %.400s", got, seen[i])
		}
	}
	for _, room := range []string{"purse/live", "chest/live", "field/live", "relic/one"} {
		if before, after := d.goldOf(room), d.goldOf(room+"=coin"); before == 0 || after != before+1 {
			d.Errorf("a coin takes %s from %d to %d gold", room, before, after)
		}
	}
	_, err := d.dial("").Join(wait.Context(d), wire.ModeJoin, "purse", "closed", nil)
	if refusal, ok := errors.AsType[*wire.Error](err); !ok || refusal.Code != wire.CodeNoRoom {
		d.Errorf("a join of a closed room: %v", err)
	}
}

func (d *thawed) dial(guest string) *client.Client {
	c, err := client.Dial(wait.Context(d), client.Config{URLs: []string{d.server.URL}, Guest: guest})
	must(d.T, err)
	d.Cleanup(c.Close)
	return c
}

// checkPlayers checks a ban, a guest, a score and an account.
func (d *thawed) checkPlayers() {
	const longestBan = 3650 * 24 * time.Hour
	hasExpired := d.redis != "" && time.Since(d.frozenAt) > longestBan-time.Hour
	wasLeftOut := d.release == 11 && d.form == "redis-bucket" // those backups have only rooms
	if d.release >= 8 && !hasExpired && !wasLeftOut {
		wait.Until(d, "the ban", func() bool {
			var got struct {
				Bans []struct{ User, Reason string }
			}
			d.admin(&got, "bans")
			return fmt.Sprint(got.Bans) == "[{eve spam}]"
		})
	}
	if d.release < 9 {
		return
	}
	user, token, _ := strings.Cut(d.read("guest"), " ")
	ann := d.dial(token)
	if ann.User() != user {
		d.Errorf("%s has become %s", user, ann.User())
	}
	if d.release >= 10 {
		board, err := ann.Join(wait.Context(d), wire.ModeJoinOrCreate, "wins", "main", nil)
		must(d.T, err)
		top, err := board.Request(wait.Context(d), []byte(`{"type":"Query","top":10}`))
		if err != nil || !bytes.Contains(top, []byte(`"score":14`)) {
			d.Errorf("the leaderboard is %s, %v", top, err)
		}
	}
	if d.release >= 12 {
		if got := d.dial(d.signIn()).User(); got != user {
			d.Errorf("the login of %s leads to %s", user, got)
		}
	}
}

// signIn signs a new guest in with the frozen login, and returns her session.
func (d *thawed) signIn() string {
	url := strings.Replace(d.server.URL, "ws", "http", 1) + "/portal?switch"
	request, err := http.NewRequestWithContext(wait.Context(d), http.MethodPost, url, nil)
	must(d.T, err)
	request.Header.Set("Limpet-Guest", d.dial(client.NewGuest).Guest())
	response, err := http.DefaultClient.Do(request)
	must(d.T, err)
	var session struct{ Guest string }
	must(d.T, errors.Join(json.NewDecoder(response.Body).Decode(&session), response.Body.Close()))
	return session.Guest
}

// checkRepairs takes back an edit that the release has made, and restores its export.
func (d *thawed) checkRepairs() {
	if d.release < 10 {
		return
	}
	mayHaveExpired := d.redis != "" || *age > 24*time.Hour
	if d.release >= 11 && !mayHaveExpired {
		var got struct {
			Changes []struct{ Action, Rooms string }
		}
		if d.admin(&got, "data", "changes"); !strings.Contains(fmt.Sprint(got.Changes), "{set purse/edited}") {
			d.Errorf("the recorded changes are %v", got.Changes)
		}
	}
	if !mayHaveExpired {
		undo := []string{"data", "undo", "purse/edited", "--yes"}
		if d.release == 10 { // it records no changes, but keeps an original
			undo = []string{"data", "restore", "purse/edited", "--from", "purse/edited~original~aside-1", "--yes"}
		}
		d.admin(new(any), undo...)
		if gold := d.goldOf("purse/edited=coin"); gold != 2 {
			d.Errorf("after an undo and a coin, purse/edited has %d gold, want 2", gold)
		}
	}
	d.admin(new(any), "data", "restore", "purse/edited", "--from", "export.json", "--yes")
	if gold := d.goldOf("purse/edited"); gold != 1 {
		d.Errorf("its export has restored %d gold, want 1", gold)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
