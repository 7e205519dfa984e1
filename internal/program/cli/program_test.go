package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/test/support/localnet"
)

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "replay" { // as the main function of a game
		fmt.Println("main got", os.Args[1:])
		os.Exit(0)
	}
	// Commands listen for signals, and os/signal must start its goroutines outside a bubble.
	_, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	stop()
	// The developer's current context may be a production cluster.
	if err := os.Setenv(flags.ConfigDirVariable, os.DevNull); err != nil {
		panic(err)
	}
	os.Exit(m.Run())
}

// testProgram returns a program with the commands of a built game.
func testProgram(name string) *Program {
	serve := Command{Name: "serve", Run: func(context.Context, []string, Streams) int { return 0 }}
	return &Program{Name: name, Groups: append(Operations(nil), Group{"Play", []Command{serve, Join(), Rooms()}})}
}

func (p *Program) say(args ...string) (status int, out, errOut string) {
	var o, e bytes.Buffer
	status = p.Run(context.Background(), args, Streams{In: strings.NewReader(""), Out: &o, Err: &e})
	return status, o.String(), e.String()
}

// say runs a command line of limpet.
func say(args ...string) (status int, out, errOut string) { return testProgram("limpet").say(args...) }

func TestSideTablesNameRealCommands(t *testing.T) {
	p := testProgram("limpet")
	for _, name := range synonyms {
		if _, ok := p.find(name); !ok && name != "new" {
			t.Errorf("%s is not a command", name)
		}
	}
	for name := range subcommandsOf {
		if _, ok := p.find(name); !ok {
			t.Errorf("%s is not a command", name)
		}
	}
	if _, _, errOut := p.say("init"); strings.Contains(errOut, "new") {
		t.Errorf("a command that the program lacks is suggested: %s", errOut)
	}
}

func TestHelpNamesTheProgramThatRuns(t *testing.T) {
	p := testProgram("./mygame")
	mention := regexp.MustCompile(`\blimpet [a-z]`)
	lines := [][]string{{"help"}, {"nonsense"}, {"help", "nonsense"}, {"ps", "--nonsense"}, {"ps", "--data", t.TempDir()}}
	for _, c := range p.Commands() {
		if c.Run != nil && c.Name != "serve" {
			lines = append(lines, []string{"help", c.Name})
		}
	}
	for _, args := range lines {
		_, out, errOut := p.say(args...)
		if all := strings.Join(strings.Fields(out+errOut), " "); mention.MatchString(strings.ReplaceAll(all, "default limpet", "")) || !strings.Contains(all, "./mygame") {
			t.Errorf("%v prints:\n%s%s", args, out, errOut)
		}
	}
}

func TestAdviceNamesTheProgramThatRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ops := localnet.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPost {
				w.WriteHeader(http.StatusBadRequest)
			}
			_, _ = w.Write([]byte(`{"error":"see limpet saved, not limpet new","problems":[{"do":"Run limpet rebalance."}],"hosts":[{"name":"h"}]}`))
		}))
		defer ops.Close()
		p := testProgram("./mygame")
		if _, out, _ := p.say("ps", "--ops", ops.URL); !strings.Contains(out, "Run ./mygame rebalance.") {
			t.Errorf("ps prints:\n%s", out)
		}
		if _, _, errOut := p.say("close", "chat/a", "--ops", ops.URL); errOut != "./mygame close: see ./mygame saved, not limpet new\n" {
			t.Errorf("close prints %q", errOut)
		}
		if _, _, errOut := p.say("rollout", "--ops", ops.URL); !strings.Contains(errOut, "plan for h: see ./mygame saved") {
			t.Errorf("rollout prints %q", errOut)
		}
	})
}

func TestEarlierCommandHidesALaterOne(t *testing.T) {
	p := &Program{Groups: append([]Group{{"Own", []Command{{Name: "backup", About: "the program's own"}}}}, Operations(nil)...)}
	if _, out, _ := p.say("help"); strings.Count(out, "\n  backup ") != 1 || !strings.Contains(out, "the program's own") {
		t.Errorf("help prints:\n%s", out)
	}
}

func TestMainFunctionKeepsItsCommandLines(t *testing.T) {
	p := testProgram("./mygame")
	for line, want := range map[string]bool{
		"ps --json": true, "help": true, "__complete p": true, "": false, "--data x": false, "--help": false, "replay chat/a": false, "other": false,
	} {
		if got := p.Handles(strings.Fields(line)); got != want {
			t.Errorf("%q: handled %t", line, got)
		}
	}
	if status, out, errOut := p.say("help", "replay"); status != 0 || out != "main got [replay --help]\n" {
		t.Errorf("help replay: status %d, %q, %q", status, out, errOut)
	}
}

func TestCommandsFindTheLocalCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const token = "the-local-servers-token"
		ops := localnet.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if !opshttp.BearerIs(r, []byte(token)) {
				w.WriteHeader(http.StatusUnauthorized)
			}
			_, _ = w.Write([]byte("{}"))
		}))
		defer ops.Close()
		local := Local{Ops: []string{ops.URL}, TokenFile: filepath.Join(t.TempDir(), "token"), Gateways: []string{"ws://127.0.0.1:1"}}
		if err := os.WriteFile(local.TokenFile, []byte(token), 0o600); err != nil {
			t.Fatal(err)
		}
		p := testProgram("./mygame")
		p.Local = func(data string) (Local, error) {
			if data == "private" {
				return Local{}, errors.New("permission denied: use sudo")
			}
			return local, nil
		}
		if status, _, errOut := p.say("bans"); status != 0 {
			t.Errorf("without flags: %s", errOut)
		}
		if _, _, errOut := p.say("bans", "--ops", ops.URL); !strings.Contains(errOut, "401") {
			t.Errorf("the token went to an address from --ops: %q", errOut)
		}
		if o := (opsFlags{program: p}); o.findNodes() != nil || !slices.Equal(o.URLs, local.Ops) {
			t.Errorf("the token would go to %v", o.URLs)
		}
		if status, _, errOut := p.say("bans", "--data", "private"); status != flags.ExitUsage || !strings.Contains(errOut, "use sudo") {
			t.Errorf("status %d, %q", status, errOut)
		}
		if got := (Streams{program: p}).LocalGateways(); !slices.Equal(got, local.Gateways) {
			t.Errorf("gateways %v", got)
		}
	})
}
