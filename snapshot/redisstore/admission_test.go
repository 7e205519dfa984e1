//go:build integration

package redisstore

import (
	"context"
	"errors"
	"fmt"
	"net"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/snapshot/storedump"
	"github.com/limpet-games/limpet/snapshot/storetest"
	"github.com/limpet-games/limpet/test/support/wait"
)

func tenant(name string, secrets ...string) Tenant {
	return Tenant{Owner: func() Owner { return Owner{name, secrets} }}
}

// hostStore opens a store as a starting host does.
func hostStore(t *testing.T, url string) *Store {
	t.Helper()
	s, err := New(url, Config{Prefix: prefixOf(t), AwaitAdmission: true})
	noError(t, err)
	t.Cleanup(func() { _ = s.Shut() })
	return s
}

func admit(t *testing.T, url string, who Tenant) (*Store, error) {
	t.Helper()
	s := hostStore(t, url)
	_, err := s.Admit(wait.Context(t), who)
	return s, err
}

// keepWatching does what a running host does, until the test ends.
func keepWatching(t *testing.T, s *Store, who Tenant) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for retry.Sleep(ctx, 20*time.Millisecond) {
			_ = s.Watch(ctx, who) // the test sees what follows from a failure
		}
	})
	t.Cleanup(func() { cancel(); running.Wait() })
}

func TestStoreBelongsToOneCluster(t *testing.T) {
	url := shared.URL() + "?assume_durable=true"
	for name, tt := range map[string]struct {
		next           Tenant
		running, taken bool
	}{
		"another host":                    {tenant("game", "a"), true, true},
		"a rotation":                      {tenant("game", "b", "a"), true, true},
		"staging":                         {tenant("staging", "b"), true, false},
		"staging, while the game is down": {tenant("staging", "b"), false, false},
		"staging with the same name":      {tenant("game", "b"), true, false},
		"staging with the same secret":    {tenant("staging", "a"), true, false},
		"the same name, while it is down": {tenant("game", "b"), false, false},
		"its secret, while it is down":    {tenant("staging", "a"), false, false},
		"no secret, while it is down":     {tenant("game"), false, false},
		"a development host":              {Tenant{Owner: tenant("dev", "b").Owner, Visitor: true}, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			owner := tenant("game", "a")
			first, err := admit(t, url, owner)
			noError(t, err)
			if tt.running {
				keepWatching(t, first, owner)
			}
			s, err := admit(t, url, tt.next)
			_, beatErr := s.Beat(wait.Context(t), "n#1", 1)
			if tt.taken {
				noError(t, errors.Join(err, beatErr))
				_, err = admit(t, url, tt.next)
				noError(t, err)
				return
			}
			if !errors.Is(err, ErrUnsuitable) || !strings.Contains(err.Error(), "prefix=") || beatErr == nil {
				t.Errorf("the admission ends with %v, and a heartbeat with %v", err, beatErr)
			}
			_, err = admit(t, url+"&prefix=other"+prefixOf(t), tt.next)
			noError(t, err)
			_, err = admit(t, url, owner)
			noError(t, err)
		})
	}
}

func TestOperatorHandsAStoreOver(t *testing.T) {
	url := shared.URL() + "?assume_durable=true"
	old, next := tenant("game", "a"), tenant("grown", "b")
	first, err := admit(t, url, old)
	noError(t, err)
	_, err = admit(t, url, next)
	advice := regexp.MustCompile(`take_over=\w+`).FindString(fmt.Sprint(err))
	if advice == "" {
		t.Fatalf("the refusal names no way: %v", err)
	}
	refused := func(who, url string, host Tenant) {
		t.Helper()
		if _, err := admit(t, url, host); !errors.Is(err, ErrUnsuitable) {
			t.Errorf("%s: %v", who, err)
		}
	}
	running, stop := context.WithCancel(t.Context())
	var renewals sync.WaitGroup
	renewals.Go(func() {
		for retry.Sleep(running, 20*time.Millisecond) {
			_ = first.Watch(t.Context(), old) // the test sees what follows from a failure
		}
	})
	refused("while the owner runs", url+"&"+advice, next)
	stop()
	renewals.Wait()

	refused("with another ID", url+"&take_over=00000000", next)
	noError(t, dialed(t, url+"&"+advice).CheckUnowned(wait.Context(t)))
	for _, url := range []string{url + "&" + advice, url} {
		_, err = admit(t, url, next)
		noError(t, err)
	}
	refused("the previous owner", url, old)
	refused("staging, with a copy of the URL", url+"&"+advice, tenant("grown", "c"))
}

func TestStoreWithoutOwnerGoesToTheFirstCluster(t *testing.T) {
	url := shared.URL()
	old := dialed(t, url)
	beatOf(t, old, 1)
	dev := Tenant{Owner: tenant("dev", "d").Owner, Visitor: true}
	visitor, err := admit(t, url, dev)
	noError(t, errors.Join(err, visitor.Watch(wait.Context(t), dev)))
	_, err = admit(t, url, tenant("game", "a"))
	noError(t, err)
	if _, err = admit(t, url, tenant("staging", "b")); !errors.Is(err, ErrUnsuitable) {
		t.Errorf("the second cluster: %v", err)
	}
}

// Hosts that restart in place are not refused, so they report each other.
func TestSharedStoreIsReported(t *testing.T) {
	game, staging, ctx := dialed(t, shared.URL()), dialed(t, shared.URL()), wait.Context(t)
	noError(t, errors.Join(staging.Watch(ctx, tenant("staging", "b")), game.Watch(ctx, tenant("game", "a"))))
	if err := game.Risks().Shared; err != nil {
		t.Errorf("after one record, as from a restored file: %v", err)
	}
	wait.For(t, "the report", func() error {
		noError(t, errors.Join(staging.Watch(ctx, tenant("staging", "b")), game.Watch(ctx, tenant("game", "a"))))
		if err := game.Risks().Shared; err == nil || !strings.Contains(err.Error(), "staging") {
			return errors.Join(errors.New("staging is not named"), err)
		}
		return nil
	})
}

func TestHostThatKnowsOfDataRefusesAnEmptyStore(t *testing.T) {
	url, _ := storetest.StartRedis(t, "--appendonly", "yes")
	first, err := admit(t, url, tenant("game", "a"))
	noError(t, err)
	returning := tenant("game", "a")
	returning.IfEmpty = "or forget it"
	_, err = admit(t, url, returning)
	noError(t, errors.Join(err, first.client.FlushAll(t.Context()).Err()))
	noError(t, first.client.ConfigSet(t.Context(), "appendonly", "no").Err()) // the remedy for that would overwrite the file
	for range 2 {
		if _, err = admit(t, url, returning); !errors.Is(err, ErrUnsuitable) || !strings.Contains(err.Error(), returning.IfEmpty) {
			t.Errorf("on the emptied store: %v", err)
		}
	}
}

func TestNoNewStoreOnAVolatileRedis(t *testing.T) {
	url, _ := storetest.StartRedis(t, "--save", "3600 1")
	who, ctx, plain := tenant("game", "a"), wait.Context(t), dialed(t, url)
	s := hostStore(t, url)
	for range 2 {
		_, err := s.Admit(ctx, who)
		for _, want := range []string{"appendonly yes", "appendfsync always", "assume_durable=true"} {
			if !errors.Is(err, ErrVolatile) || !strings.Contains(err.Error(), want) {
				t.Fatalf("got %v, want a refusal with %q", err, want)
			}
		}
		_, beatErr := s.Beat(ctx, "n#1", 1)
		if leaseErr := s.TakeLease(ctx, "n#1/1", time.Minute); beatErr == nil || leaseErr == nil || s.Watch(ctx, who) != nil {
			t.Errorf("the refused host's calls end with %v and %v", beatErr, leaseErr)
		}
	}
	err := sqlitestore.Export(ctx, sampleStore(t), func(from storedump.Source) error {
		_, _, err := importInto(ctx, url, plain.cfg, from, func(storedump.Progress) {})
		return err
	})
	if !errors.Is(err, ErrVolatile) {
		t.Errorf("an import ends with %v", err)
	}
	if keys := plain.client.Keys(ctx, "*").Val(); len(keys) > 0 {
		t.Errorf("the refused host has written %q", keys)
	}

	overruled, err := admit(t, url+"?assume_durable=true", who)
	noError(t, errors.Join(err, overruled.Watch(ctx, who), overruled.Risks().Volatile))

	_, err = s.Admit(ctx, who) // now the store has data
	noError(t, errors.Join(err, s.Watch(ctx, who)))
	if err := s.Risks().Volatile; !errors.Is(err, ErrVolatile) {
		t.Errorf("the risk is %v", err)
	}
	noError(t, plain.client.ConfigSet(ctx, "appendonly", "yes").Err())
	noError(t, errors.Join(s.Watch(ctx, who), s.Risks().Volatile))
}

func TestNewStoreNeedsARedisThatKeepsEveryWrite(t *testing.T) {
	const (
		everysec = "--appendonly yes --appendfsync everysec"
		managed  = " --user default on nopass ~* &* +@all -config"
	)
	for name, tt := range map[string]struct {
		args    string
		replica bool
		flaw    string
	}{
		"always":                      {args: "--appendonly yes --appendfsync always"},
		"everysec":                    {args: everysec, flaw: "appendfsync everysec"},
		"never":                       {args: "--appendonly yes --appendfsync no", flaw: "appendfsync no"},
		"always, except in a rewrite": {args: "--appendonly yes --no-appendfsync-on-rewrite yes", flaw: "no-appendfsync-on-rewrite yes"},
		"everysec with a replica":     {args: everysec, replica: true},
		"only a replica":              {replica: true, flaw: "no append-only file"},
		"managed, with a file":        {args: everysec + managed},
		"managed, with a replica":     {args: managed, replica: true},
		"managed, with neither":       {args: managed, flaw: "neither"},
		"silent":                      {args: managed + " -info -wait"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var url string
			if tt.replica {
				url, _, _ = startReplicated(t, strings.Fields(tt.args)...)
			} else {
				url, _ = storetest.StartRedis(t, strings.Fields(tt.args)...)
			}
			who := tenant("game", "a")
			isRight := func(err error) bool {
				return tt.flaw == "" && err == nil || tt.flaw != "" && errors.Is(err, ErrVolatile) && strings.Contains(err.Error(), tt.flaw)
			}
			if _, err := admit(t, url, who); !isRight(err) {
				t.Errorf("a new store: %v, want the flaw %q", err, tt.flaw)
			}
			_, err := admit(t, url+"?assume_durable=true", who)
			noError(t, err)
			s, err := admit(t, url, who) // now the store has data
			noError(t, errors.Join(err, s.Watch(wait.Context(t), who)))
			noError(t, trySave(t, s, made(t, s, "k/a", 7), 1, big))
			if risks := s.Risks(); !isRight(risks.Volatile) || risks.Shared != nil || !tt.replica && risks.Unreplicated != nil {
				t.Errorf("a store with data: %+v, want the flaw %q", risks, tt.flaw)
			}
		})
	}
}

// startReplicated starts a primary with the given arguments, and a replica that answers WAIT.
func startReplicated(t *testing.T, args ...string) (url string, primary, replica *storetest.Redis) {
	t.Helper()
	url, primary = storetest.StartRedis(t, append(args, "--repl-diskless-sync-delay", "0")...)
	host, port, _ := net.SplitHostPort(primary.Addr)
	_, replica = storetest.StartRedis(t, "--replicaof", host+" "+port)
	s := dialed(t, url)
	wait.Until(t, "the replica follows", func() bool {
		return strings.Contains(s.client.Info(wait.Context(t), "replication").Val(), "state=online")
	})
	return url, primary, replica
}
