package cli

import (
	"bytes"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// recordingCluster is an operations listener that records the requests besides whoami.
type recordingCluster struct {
	*httptest.Server

	mu    sync.Mutex
	label string   // guarded by mu; empty for a release without whoami
	seen  []string // guarded by mu: "PATH TOKEN"
}

func secretOf(name string) string { return "secret-token-of-" + name }

func newRecordingCluster(t *testing.T, label string, start func(*httptest.Server)) *recordingCluster {
	c := &recordingCluster{label: label}
	c.Server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c.mu.Lock()
		defer c.mu.Unlock()
		switch {
		case r.URL.Path != "/v1/whoami":
			c.seen = append(c.seen, r.URL.Path+" "+strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "))
			opshttp.WriteJSON(w, http.StatusOK, struct{}{})
		case c.label == "":
			http.NotFound(w, r)
		default:
			opshttp.WriteJSON(w, http.StatusOK, api.Caller{Cluster: c.label, Title: "The " + c.label, Name: "ann", Role: "drain"})
		}
	}))
	c.Config.ErrorLog = log.New(io.Discard, "", 0)
	start(c.Server)
	t.Cleanup(c.Close)
	return c
}

func (c *recordingCluster) relabel(label string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.label = label
}

// requests returns the requests since the last call.
func (c *recordingCluster) requests() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	seen := strings.Join(c.seen, "; ")
	c.seen = nil
	return seen
}

// contextUser is a user with an empty configuration directory.
type contextUser struct {
	t       *testing.T
	dir     string
	program *Program
}

func newContextUser(t *testing.T) *contextUser {
	u := &contextUser{t, filepath.Join(t.TempDir(), "Zoë's settings"), testProgram("limpet")}
	t.Setenv(flags.ConfigDirVariable, u.dir)
	return u
}

// run runs a command line, checks its status and that it prints no token, and returns its output.
func (u *contextUser) run(status int, in string, args ...string) (out, errOut string) {
	u.t.Helper()
	var o, e bytes.Buffer
	got := u.program.Run(u.t.Context(), args, Streams{In: strings.NewReader(in), Out: &o, Err: &e})
	if got != status || strings.Contains(o.String()+e.String(), secretOf("")) {
		u.t.Errorf("%q: status %d, want %d and no token:\n%s%s", args, got, status, &o, &e)
	}
	return o.String(), e.String()
}

// add starts a cluster and adds a context for it.
func (u *contextUser) add(name string) *recordingCluster {
	u.t.Helper()
	c := newRecordingCluster(u.t, name, (*httptest.Server).Start)
	u.run(0, "\ufeff"+secretOf(name)+"\r\n", "context", "add", name, "--ops", c.URL, "--ops-token-file", "-")
	return c
}

func (u *contextUser) file(content string) string {
	u.t.Helper()
	path := filepath.Join(u.t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		u.t.Fatal(err)
	}
	return path
}

func (u *contextUser) listed() (names []string) {
	u.t.Helper()
	var a struct{ Contexts []listedContext }
	out, _ := u.run(0, "", "context", "--json")
	if err := json.Unmarshal([]byte(out), &a); err != nil {
		u.t.Fatal(err)
	}
	for _, c := range a.Contexts {
		if c.Current {
			c.Name += "*"
		}
		names = append(names, c.Name)
	}
	return names
}

func TestContextsAreAddedUsedAndRemoved(t *testing.T) {
	u := newContextUser(t)
	expect := func(want ...string) {
		t.Helper()
		if got := u.listed(); !slices.Equal(got, want) {
			t.Errorf("contexts %v, want %v", got, want)
		}
	}
	expect("local*")
	prod := u.add("prod")
	u.add("nul") // a device on Windows
	expect("local*", "nul", "prod")
	u.run(0, "", "context", "use", "prod")
	expect("local", "nul", "prod*")
	if out, _ := u.run(0, "", "context", "list"); !strings.Contains(strings.Join(strings.Fields(out), " "), "* prod prod saved "+prod.URL) {
		t.Errorf("list prints:\n%s", out)
	}

	tokens := u.file("read " + secretOf("reader") + "\ndrain " + secretOf("ann") + " ann\n")
	out, _ := u.run(0, "", "context", "add", "prod", "--ops", prod.URL, "--ops-token-file", tokens)
	if want := "context prod replaced: cluster \"The prod\", as ann with the role drain\n"; out != want {
		t.Errorf("add prints %q, want %q", out, want)
	}
	u.run(0, "", "bans")
	if got, want := prod.requests(), "/v1/bans "+secretOf("ann"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}

	for line, want := range map[string]string{
		"bans --context ":  "local nul prod",
		"bans --context=p": "prod",
		"context use ":     "local nul prod",
		"context remove ":  "nul prod",
		"context add ":     "",
		"context r":        "remove",
	} {
		var got []string
		for _, c := range u.program.complete(t.Context(), strings.Split(line, " ")).candidates {
			got = append(got, c[0])
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%q completes to %q, want %q", line, got, want)
		}
	}

	u.run(0, "", "context", "remove", "prod")
	expect("local*", "nul")
	if files, err := os.ReadDir(u.dir); err != nil || len(files) != 2 {
		t.Errorf("files %v, want one context and the selection: %v", files, err)
	}
}

func TestContextFilesArePrivate(t *testing.T) {
	u := newContextUser(t)
	u.add("prod")
	path := userContexts().path("prod")
	for _, p := range []string{u.dir, path} {
		if info, err := os.Stat(p); err != nil || runtime.GOOS != "windows" && info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s: %v, %v", p, info, err)
		}
	}
	if err := os.Chmod(path, 0o644); err != nil {
		t.Fatal(err)
	}
	if _, errOut := u.run(0, "", "bans", "--context", "prod"); strings.Contains(errOut, "chmod 600") == (runtime.GOOS == "windows") {
		t.Errorf("a readable token gives %q", errOut)
	}
}

func TestContextPrecedence(t *testing.T) {
	u := newContextUser(t)
	all := map[string]*recordingCluster{"current": u.add("current"), "named": u.add("named")}
	for _, name := range []string{"direct", "local"} {
		all[name] = newRecordingCluster(t, name, (*httptest.Server).Start)
	}
	u.program.Local = func(string) (Local, error) { return Local{Ops: []string{all["local"].URL}}, nil }
	u.run(0, "", "context", "use", "current")
	expand := strings.NewReplacer("URL", all["direct"].URL, "FILE", u.file(secretOf("file")), "DIR", t.TempDir()).Replace
	for _, tt := range []struct{ env, args, cluster, token, notice string }{
		{"", "", "current", "current", "--context local"},
		{"", "--context named", "named", "named", ""},
		{"", "--context local", "local", "", ""},
		{"", "--ops URL", "direct", "", ""},
		{"", "--data DIR", "local", "", ""},
		{"", "--context named --ops-token-file FILE", "named", "file", ""},
		{"CONTEXT=named", "", "named", "named", ""},
		{"CONTEXT=named", "--context=current", "current", "current", ""},
		{"CONTEXT=named", "--ops URL", "direct", "", ""},
		{"CONTEXT=named OPS_TOKEN_FILE=FILE", "", "named", "file", ""},
		{"CONTEXT=named OPS=URL", "", "direct", "", "overrides LIMPET_CONTEXT"},
		{"DATA=DIR", "", "local", "", ""},
		{"OPS=URL OPS_TOKEN_FILE=FILE", "", "direct", "file", ""},
		{"OPS=URL OPS_TOKEN_FILE=FILE", "--context named", "named", "named", ""},
		{"OPS=URL OPS_TOKEN_FILE=FILE", "--context local", "local", "", ""},
		{"OPS_TOKEN_FILE=FILE", "--context local", "local", "file", ""},
	} {
		t.Run(tt.env+" "+tt.args, func(t *testing.T) {
			for _, v := range strings.Fields(tt.env) {
				name, value, _ := strings.Cut(v, "=")
				t.Setenv("LIMPET_"+name, expand(value))
			}
			args := []string{"bans"}
			for _, arg := range strings.Fields(tt.args) {
				args = append(args, expand(arg))
			}
			status, _, errOut := u.program.say(args...)
			if status != 0 || !strings.Contains(errOut, tt.notice) || tt.notice == "" && errOut != "" {
				t.Errorf("status %d, %q; want the notice %q", status, errOut, tt.notice)
			}
			want := "/v1/bans "
			if tt.token != "" {
				want += secretOf(tt.token)
			}
			for name, c := range all {
				if got := c.requests(); name == tt.cluster && got != want || name != tt.cluster && got != "" {
					t.Errorf("cluster %s got %q; want %q at %s", name, got, want, tt.cluster)
				}
			}
		})
	}
	t.Setenv("LIMPET_OPS", all["direct"].URL)
	if _, errOut := u.run(0, "", "context", "use", "named"); !strings.Contains(errOut, "LIMPET_OPS is set and overrides") {
		t.Errorf("use prints %q", errOut)
	}
}

func TestChangesNameTheirCluster(t *testing.T) {
	u := newContextUser(t)
	prod := u.add("prod")
	u.run(0, "", "context", "use", "prod")
	for _, line := range []string{
		"close chat/a", "kick chat/a 7", "ban eve", "unban eve", "notice hello", "maintenance on", "move chat/a host-1",
		"drain host-1 --cancel", "keys --add", "set-aside chat/a", "saved chat/a --remove --yes", "rebalance", "restart host-1 --dry-run",
	} {
		args := strings.Fields(line + " --json")
		want := fmt.Sprintf("limpet %s: acting on cluster \"The prod\" at %s (context prod)\n", args[0], prod.URL)
		if out, errOut := u.run(0, "", args...); errOut != want || !json.Valid([]byte(out)) {
			t.Errorf("%s prints %q and %q, want JSON and %q", line, out, errOut, want)
		}
	}
	for _, line := range []string{"bans", "maintenance", "keys", "close chat/a --ops " + prod.URL} {
		if _, errOut := u.run(0, "", strings.Fields(line)...); errOut != "" {
			t.Errorf("%s prints %q", line, errOut)
		}
	}
	prod.requests()

	prod.relabel("staging")
	if _, errOut := u.run(1, "", "close", "chat/a"); !strings.Contains(errOut, `belongs to "staging"`) || prod.requests() != "" {
		t.Errorf("another cluster at the address: %q", errOut)
	}
	prod.relabel("")
	if _, errOut := u.run(0, "", "close", "chat/a"); !strings.Contains(errOut, prod.URL+" (context prod)") || prod.requests() == "" {
		t.Errorf("an older release: %q", errOut)
	}
}

func TestContextKeepsItsCA(t *testing.T) {
	u := newContextUser(t)
	c := newRecordingCluster(t, "prod", (*httptest.Server).StartTLS)
	if _, errOut := u.run(0, "", "context", "add", "prod", "--ops", c.URL); !strings.Contains(errOut, "certificate") {
		t.Errorf("add without the CA prints %q", errOut)
	}
	u.run(1, "", "bans", "--context", "prod")
	ca := u.file(string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Certificate().Raw})))
	u.run(0, "", "bans", "--ops", c.URL, "--ops-ca", ca)
	u.run(0, "", "context", "add", "prod", "--ops", c.URL, "--ops-ca", ca)
	if err := os.Remove(ca); err != nil {
		t.Fatal(err)
	}
	u.run(0, "", "bans", "--context", "prod")
}

func TestBadContextsAreReported(t *testing.T) {
	u := newContextUser(t)
	prod := u.add("prod")
	for _, tt := range []struct {
		status     int
		line, want string
	}{
		{2, "context add ../x --ops :1", "lower-case"},
		{2, "context add Prod --ops :1", "lower-case"},
		{2, "context add local --ops :1", "built in"},
		{2, "context add x", "requires --ops"},
		{2, "context add x --ops http://ann:" + secretOf("ann") + "@127.0.0.1:1", "password"},
		{1, "context add x --ops :1 --ops-token-file -", "standard input has no token"},
		{2, "context use", "want use NAME"},
		{2, "context use prod --ops :1", "requires add"},
		{1, "context use prud", `did you mean "prod"`},
		{1, "context remove other", `no context "other"`},
		{2, "bans --context other", `no context "other"`},
		{2, "bans --context prod --ops :1", "cannot be combined"},
	} {
		if _, errOut := u.run(tt.status, "", strings.Fields(tt.line)...); !strings.Contains(errOut, tt.want) {
			t.Errorf("%s prints %q, want %q", tt.line, errOut, tt.want)
		}
	}

	// A current context that cannot be read must not send commands elsewhere.
	u.program.Local = func(string) (Local, error) { return Local{Ops: []string{prod.URL}}, nil }
	u.run(0, "", "context", "use", "prod")
	if err := os.WriteFile(userContexts().path("prod"), []byte(secretOf("prod")), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, errOut := u.run(2, "", "close", "chat/a"); !strings.Contains(errOut, "damaged") || prod.requests() != "" {
		t.Errorf("a damaged context gives %q", errOut)
	}
	u.run(0, "", "context", "remove", "prod")

	for _, name := range []string{flags.ConfigDirVariable, "HOME", "XDG_CONFIG_HOME", "AppData"} {
		t.Setenv(name, "")
	}
	u.run(0, "", "bans")
}
