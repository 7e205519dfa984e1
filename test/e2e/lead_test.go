//go:build e2e

package e2e

import (
	"context"
	"strings"
	"syscall"
	"testing"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/kinds/hall"
	"github.com/limpet-games/limpet/wire"
)

// ledOn has a room lead its members on to a new one while its host dies, and with it one's gateway. They have to meet
// there, and again after the new room's host has died.
func ledOn(ctx context.Context, t *testing.T, c *cluster.Cluster) {
	t.Helper()
	urls := c.URLs()
	join := func(name string, urls ...string) (*client.Client, *client.Room) {
		cl, err := client.Dial(ctx, client.Config{URLs: urls})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { cl.Close() })
		r, err := cl.Join(ctx, wire.ModeJoinOrCreate, "hall", "one", []byte(name))
		if err != nil {
			t.Fatal(err)
		}
		return cl, r
	}
	_, ann := join("ann", urls[0])
	_, bob := join("bob", urls[1], urls[0])
	kill := func(name string) {
		name, _, _ = strings.Cut(name, "#")
		for _, p := range append(c.Hosts, c.Gateways...) {
			if p.Name == name {
				p.Signal(syscall.SIGKILL)
				return
			}
		}
		t.Fatalf("no process is called %q", name)
	}
	// Else the room may come back without him, and lead her on before he is there again.
	if _, err := bob.Send([]byte("here")); err != nil {
		t.Fatal(err)
	}
	if err := bob.Settle(ctx); err != nil {
		t.Fatal(err)
	}
	if _, err := ann.Send([]byte(hall.Go)); err != nil {
		t.Fatal(err)
	}
	kill(ann.Status().Host)
	c.Gateways[1].Signal(syscall.SIGKILL)
	players := map[string]*client.Room{"ann": ann, "bob": bob}
	for name, r := range players {
		var seen hall.State
		err := r.Await(ctx, &seen, func() bool { return seen.Here == 2 && r.Name() != "one" })
		if data := seen.Data[me(r)]; err != nil || data != "team of "+name || seen.From[me(r)] != "hall/one" {
			t.Fatalf("%s is in %s and sees %+v, %v", name, r.ID(), seen, err)
		}
	}
	if ann.ID() != bob.ID() {
		t.Fatalf("ann was led to %s, bob to %s", ann.ID(), bob.ID())
	}
	next := ann.ID()
	kill(ann.Status().Host)
	for _, r := range players {
		if _, err := r.Send([]byte("on")); err != nil {
			t.Fatal(err)
		}
		if err := r.Settle(ctx); err != nil || r.ID() != next {
			t.Fatalf("after the crash %s is in %s: %v", next, r.ID(), err)
		}
	}
}

func me(r *client.Room) rooms.MemberID { return rooms.MemberID(r.Status().Member) }
