//go:build e2e

package e2e

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"
)

// TestTutorial follows docs/tutorial/first-game.md with the code on that page: it builds and tests a new module, runs
// it with limpet dev, and plays it. The named code blocks of the README and docs/guides are built in the same module.
func TestTutorial(t *testing.T) {
	// Not parallel: it compiles, which would slow the tests that watch the clock.
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Minute) // only what hangs takes so long
	defer cancel()
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	files := manualFiles(t, root)
	for name, text := range files {
		file := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	// The page gets the published module; the test the one it stands in.
	for _, args := range [][]string{
		{"mod", "init", "example.com/tug"},
		{"mod", "edit", "-require", "github.com/limpet-games/limpet@v0.0.0", "-replace", "github.com/limpet-games/limpet=" + root},
		{"mod", "tidy"},
		{"work", "init", ".", root},   // so that the compiler's cache knows Limpet's packages
		{"test", "-vet=off", "./..."}, // vet would go through all of Limpet first
	} {
		goRun(ctx, t, dir, args...)
	}
	vet := exec.CommandContext(ctx, program(t, "cmd/limpet"), "vet", "./game", "./how")
	vet.Dir = dir
	if out, err := vet.CombinedOutput(); err != nil {
		t.Errorf("limpet vet: %v\n%s", err, out)
	}
	url := startDev(ctx, t, dir, "--types", "tug.d.ts", "--origins", "https://games.example")
	if types, err := os.ReadFile(filepath.Join(dir, "tug.d.ts")); !bytes.Contains(types, []byte("    tug: {")) {
		t.Errorf("the game's types: %v\n%s", err, types)
	}
	for origin, want := range map[string]int{
		"http://localhost:5173": http.StatusSwitchingProtocols, // as any page of this machine
		"https://games.example": http.StatusSwitchingProtocols,
		"https://other.example": http.StatusForbidden,
	} {
		if got := knock(ctx, t, url, origin); got != want {
			t.Errorf("a page of %s is answered %d, want %d", origin, got, want)
		}
	}
	page := exec.CommandContext(ctx, "node", "clients/first_page.mjs", "http"+strings.TrimPrefix(url, "ws"))
	if out, err := page.CombinedOutput(); err != nil {
		t.Errorf("the game's page: %v\n%s", err, out)
	}
	join := exec.CommandContext(ctx, program(t, "cmd/limpet"), "join", "tug/first", "--gateway", url)
	join.Stdin = strings.NewReader(strings.Repeat(`{"type":"Pull"}`+"\n", 2))
	out, err := join.Output()
	if err != nil {
		t.Fatalf("limpet join: %v\n%s", err, out)
	}
	if got := events(t, out); got["joined"] != 1 || got["state"] == 0 || got["failed"] != 0 || got["left"] != 1 {
		t.Errorf("limpet join printed events %v:\n%s", got, out)
	}
}

// knock opens a WebSocket as a page of an origin does, and returns the status.
func knock(ctx context.Context, t *testing.T, url, origin string) int {
	t.Helper()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http"+strings.TrimPrefix(url, "ws"), nil)
	if err != nil {
		t.Fatal(err)
	}
	for k, v := range map[string]string{
		"Origin": origin, "Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Version": "13",
		"Sec-WebSocket-Key": "dGhlIHNhbXBsZSBub25jZQ==", "Sec-WebSocket-Protocol": "limpet.v1",
	} {
		req.Header.Set(k, v)
	}
	resp, err := http.DefaultTransport.RoundTrip(req)
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	return resp.StatusCode
}

var codeBlock = regexp.MustCompile("(?ms)^```[a-z]+ ([\\w/-]+\\.[a-z]+)$\n(.*?)^```$")

var (
	packageClause = regexp.MustCompile(`(?m)^package `)
	comment       = regexp.MustCompile(`// .*`)
)

// manualFiles returns the files that the named code blocks of the README, the tutorial and the guides form. Blocks
// with the same name are concatenated. Go fragments get a package clause and imports, and testdata/manual adds what
// they leave out, and tests.
func manualFiles(t *testing.T, root string) map[string]string {
	t.Helper()
	read := func(name string) string {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	guides, err := filepath.Glob(filepath.Join(root, "docs", "guides", "*.md"))
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	pages := []string{filepath.Join(root, "README.md")}
	for _, name := range []string{"first-game.md", "crashes.md", "progress.md"} {
		pages = append(pages, filepath.Join(root, "docs", "tutorial", name))
	}
	for _, page := range append(pages, guides...) {
		for _, m := range codeBlock.FindAllStringSubmatch(read(page), -1) {
			files[m[1]] += m[2]
		}
	}
	// The module would still build without these. The test in how/ needs the other fragments.
	for _, name := range []string{"main.go", "tug_test.go", "game/fuzz_test.go", "bots/main.go", "web/index.html", "how/main.go", "counter/main.go"} {
		if files[name] == "" {
			t.Fatalf("the manual has no code block named %s", name)
		}
	}
	const limpet = "github.com/limpet-games/limpet/"
	imports := []string{
		"context", "database/sql", "encoding/json", "errors", "fmt", "maps", "net/http", "os", "regexp", "slices", "strings", "testing",
		"time", "example.com/tug/physics", limpet + "rooms", limpet + "rooms/host", limpet + "rooms/roomtest",
	}
	for name, text := range files {
		if path.Ext(name) != ".go" || packageClause.MatchString(text) {
			continue
		}
		head := "package " + path.Dir(name) + "\n"
		for _, from := range imports {
			if regexp.MustCompile(`\b` + path.Base(from) + `\.[A-Z]`).MatchString(comment.ReplaceAllString(text, "")) {
				head += fmt.Sprintf("import %q\n", from)
			}
		}
		files[name] = head + text
	}
	extra, err := fs.Glob(os.DirFS("testdata/manual"), "*/*.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range extra {
		files[name] = read("testdata/manual/" + name)
	}
	return files
}

func goRun(ctx context.Context, t *testing.T, dir string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("go %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}

// startDev runs limpet dev in dir until the test ends, and returns its
// gateway's URL.
func startDev(ctx context.Context, t *testing.T, dir string, args ...string) string {
	t.Helper()
	data := t.TempDir()
	var out bytes.Buffer
	cmd := exec.Command(program(t, "cmd/limpet"), append([]string{"dev", "--port", "0", "--data", data}, args...)...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, &out, &out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	go func() { cmd.Wait(); close(done) }()
	t.Cleanup(func() {
		cmd.Process.Signal(syscall.SIGINT)
		<-done
		if code := cmd.ProcessState.ExitCode(); code != 0 {
			t.Errorf("limpet dev ended with status %d:\n%s", code, out.String())
		}
	})
	for {
		var state struct {
			Ready    bool
			Gateways []struct{ URL string }
		}
		b, err := os.ReadFile(filepath.Join(data, "dev.json"))
		if err == nil && json.Unmarshal(b, &state) == nil && state.Ready {
			return state.Gateways[0].URL
		}
		select {
		case <-done:
			t.Fatalf("limpet dev has ended:\n%s", out.String())
		case <-ctx.Done():
			t.Fatalf("limpet dev is not ready: %v\n%s", ctx.Err(), out.String())
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// events counts the lines of limpet join by event.
func events(t *testing.T, out []byte) map[string]int {
	t.Helper()
	n := map[string]int{}
	lines := bufio.NewScanner(bytes.NewReader(out))
	for lines.Scan() {
		var e struct{ Event string }
		if err := json.Unmarshal(lines.Bytes(), &e); err != nil {
			t.Fatalf("line %q: %v", lines.Text(), err)
		}
		n[e.Event]++
	}
	return n
}
