//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/limpet-games/limpet/test/harness/cluster"
)

// keepCanvas takes a full canvas, whose latest changes are deltas, through a crash, a deploy and a rollback. After another
// crash, a host of the release gets all of it too.
func keepCanvas(t *testing.T, released, data string) {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	roomd, own := filepath.Join(t.TempDir(), "roomd"), program(t, "test/programs/canvas")
	install(t, own, roomd)
	cl := startClusterOf(t, cluster.Config{Roomd: roomd, Hosts: 1, Gateways: 1, Data: data})
	backend, host := &caravan{t: t, ctx: ctx}, cl.Hosts[0]
	backend.cl.Store(cl)
	backend.post("/rooms", "create", `{"kind":"canvas","name":"c"}`)
	commands := 0
	command := func(text string) (checksum string) {
		commands++
		status, checksum := backend.post("/rooms/canvas/c/commands", fmt.Sprint(commands), text)
		if status != http.StatusOK {
			t.Fatalf("%s: %d %s", text, status, checksum)
		}
		return checksum
	}
	crash := func() {
		host.Signal(syscall.SIGKILL)
		startAgain(ctx, t, host)
	}
	deploy := func(build string) {
		install(t, build, roomd)
		restartInPlace(ctx, t, host)
	}
	command("fill")
	for _, step := range []struct {
		name string
		do   func()
	}{
		{"a crash", crash},
		{"a deploy", func() { deploy(own) }},
		{"a rollback", func() { deploy(released) }},
		{"an upgrade", func() { deploy(own) }},
		{"a crash and a rollback", func() {
			install(t, released, roomd)
			crash()
		}},
	} {
		var want string
		for range 3 {
			want = command("paint")
		}
		if step.do(); command("look") != want {
			t.Errorf("the canvas differs after %s", step.name)
		}
	}
}
