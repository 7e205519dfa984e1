package directory

import (
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
)

func TestUnresolvedSeedIsReportedWhileAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork()
		var warnings atomic.Int32
		var resolves atomic.Bool
		count := zerolog.HookFunc(func(_ *zerolog.Event, level zerolog.Level, message string) {
			if level == zerolog.WarnLevel && strings.Contains(message, "seed does not resolve") {
				warnings.Add(1)
			}
		})
		_, stopHost := gossiper(t, n, 1, "host", 1, zerolog.Nop())
		m, err := NewMembers(MembersConfig{
			Name: "gateway", Boot: 2, Role: RoleGateway, LinkAddr: "10.0.0.2:1", Seeds: []string{"up.example:7946", "down.example:7946"},
			Transport: n.end(2), Log: zerolog.New(io.Discard).Level(zerolog.WarnLevel).Hook(count),
			lookupHost: func(_ context.Context, host string) ([]string, error) {
				if host == "up.example" && resolves.Load() {
					return []string{"10.0.0.1"}, nil
				}
				return nil, &net.DNSError{Name: host, Err: "no such host"}
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		ctx, stop := context.WithCancel(t.Context())
		done := make(chan error)
		go func() { done <- m.Run(ctx) }()
		check := func(want string) {
			t.Helper()
			if got := fmt.Sprint(warnings.Load(), " warnings, nodes: ", len(m.View().Nodes)); got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		}
		time.Sleep(time.Second)
		check("1 warnings, nodes: 1")
		time.Sleep(40 * time.Second)
		check("2 warnings, nodes: 1")
		resolves.Store(true)
		time.Sleep(5 * time.Minute)
		check("2 warnings, nodes: 2")
		stop()
		stopHost()
		if err := <-done; err != nil {
			t.Error(err)
		}
		n.settle()
	})
}
