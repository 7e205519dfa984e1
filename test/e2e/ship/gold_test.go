//go:build e2e && linux

package ship

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/harness/pebble"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

// TestTutorialToItsEnd deploys the tug of war, breaks it, repairs it and loses its machine, with the tutorial's commands.
func TestTutorialToItsEnd(t *testing.T) {
	ca := pebble.Start(t, pebble.Config{HTTPPort: 80, TLSPort: 443})
	storage, err := cluster.LaunchS3(t.Context(), t.TempDir())
	must(t, err)
	t.Cleanup(func() { storage.Signal(syscall.SIGKILL) })
	webhook := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(webhook.Close)
	r := newReader(t, ca, "first-game", "progress", "deploy", "watch", "change", "restore")
	// follow runs a drill, after filling in the reader's own values.
	follow := func(dir, name string, values ...string) string {
		t.Helper()
		return r.sh(dir, strings.NewReplacer(append(values, "https://ntfy.sh", webhook.URL,
			"my-bucket", "games", "https://s3.example", "http://"+storage.Addr, "ID=...", "ID="+cluster.S3KeyID, "KEY=...", "KEY="+cluster.S3Secret,
			"rollout\n", "rollout --canary 0 --watch-for 100ms\n")...).Replace(r.drill(name)))
	}
	r.writeTugOfWar()
	follow(r.game, "upload")
	follow(r.server, "install")
	p := &winner{t: t, guest: client.NewGuest, tls: &tls.Config{RootCAs: ca.Roots()}}
	p.wins(10)
	follow(r.server, "alerts")

	r.edit("tug.go", "Gold: 10", "Gold: 20")
	follow(r.game, "deploy")
	p.wins(30)
	r.edit("profile.go", "Gold += in", "Gold = in")
	follow(r.game, "deploy", "prize-20", "bug")
	p.wins(20)
	follow(r.server, "undo")
	r.edit("profile.go", "Gold = in", "Gold += in")
	follow(r.game, "fix")
	p.wins(40)
	deploy := regexp.MustCompile(`(?m)^(\S+) .* deploy bug\b`).FindStringSubmatch(follow(r.server, "changes"))
	if deploy == nil {
		t.Fatal("the deploy of the bug is not listed")
	}
	follow(r.server, "repair", "ID", deploy[1])
	follow(r.server, "repair", "ID", deploy[1], "--dry-run", "--yes")

	key := regexp.MustCompile(`AGE-SECRET-KEY-\w+`).FindString(follow(r.server, "key"))
	r.sh(r.server, "! sudo mygame install --backup-key key.txt --backup-to 's3://wrong:wrong@games/mygame?endpoint=http://"+storage.Addr+"'")
	follow(r.server, "bucket")
	beforeTheWin := time.Now().Format(time.RFC3339Nano)
	p.wins(70)
	follow(r.server, "player", "USER", p.user, "1m", beforeTheWin)

	r.sh(r.server, "sudo systemctl stop mygame")
	eraseMachine(t)
	must(t, os.WriteFile(filepath.Join(r.server, "key.txt"), []byte(key), 0o600))
	follow(r.server, "disaster")
	p.wins(90)
	r.sh(r.server, "sudo mygame --version | grep fixed; grep -F "+webhook.URL+" /etc/limpet-mygame/settings.env")
}

// writeTugOfWar does what the tutorial's first pages ask for.
func (r *reader) writeTugOfWar() {
	files := map[string]string{}
	for _, m := range regexp.MustCompile("(?ms)^```[a-z]+ (\\S+)\n(.*?)^```$").FindAllStringSubmatch(r.tutorial, -1) {
		files[m[1]] += m[2]
	}
	must(r.t, os.MkdirAll(filepath.Join(r.game, "web"), 0o755))
	for name, text := range files {
		must(r.t, os.WriteFile(filepath.Join(r.game, name), []byte(text), 0o644))
	}
	r.edit("tug.go", "Wins[team]++", "Wins[team]++\nt.pay(r, team)")
	r.edit("main.go", "TugKind()", "TugKind(), ProfileKind()")
	r.sh(r.game, `go mod init example.com/mygame
		go mod edit -require github.com/limpet-games/limpet@v0.0.0 -replace "github.com/limpet-games/limpet=$LIMPET_CHECKOUT"
		go mod tidy`)
}

// edit replaces a text in a file of the game.
func (r *reader) edit(name, old, text string) {
	r.t.Helper()
	path := filepath.Join(r.game, name)
	source, err := os.ReadFile(path)
	if err != nil || !strings.Contains(string(source), old) {
		r.t.Fatalf("%s lacks %q: %v", name, old, err)
	}
	must(r.t, os.WriteFile(path, []byte(strings.Replace(string(source), old, text, 1)), 0o644))
}

// winner is a guest who plays alone.
type winner struct {
	t           *testing.T
	tls         *tls.Config
	guest, user string
	rounds      int
}

// wins wins a round, and checks the gold after it.
func (p *winner) wins(gold int) {
	t, ctx := p.t, wait.Context(p.t)
	t.Helper()
	c, err := client.Dial(ctx, client.Config{URLs: []string{"wss://" + domain}, Guest: p.guest, TLS: p.tls})
	must(t, err)
	defer c.Close()
	p.rounds++
	var profile, match *client.Room
	wait.For(t, "the player joins her profile", func() (err error) {
		profile, err = c.Find(ctx, "profile", wire.Filter{}, nil)
		return err
	})
	wait.For(t, "the player joins a match", func() (err error) {
		match, err = c.Join(ctx, wire.ModeJoinOrCreate, "tug", fmt.Sprint("round-", p.rounds), nil)
		return err
	})
	p.guest, p.user = c.Guest(), c.User()
	for range 19 { // too few for a second win
		_, err := match.Send([]byte(`{"type":"Pull"}`))
		must(t, err)
	}
	var state struct{ Gold int }
	if err := profile.Await(ctx, &state, func() bool { return state.Gold == gold }); err != nil {
		t.Fatalf("the player has %d gold, want %d: %v", state.Gold, gold, err)
	}
	must(t, errors.Join(match.Leave(ctx), profile.Leave(ctx)))
}
