package host

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/snapshot/redisstore"
)

func TestStoreIsGivenOnce(t *testing.T) {
	for _, c := range []struct {
		s  storeFlags
		ok bool
	}{
		{storeFlags{redis: "redis://h"}, true}, {storeFlags{dir: "d"}, true},
		{storeFlags{}, false}, {storeFlags{redis: "redis://h", dir: "d"}, false},
	} {
		if err := c.s.check(); (err == nil) != c.ok {
			t.Errorf("%+v: %v", c.s, err)
		}
	}
}

func TestInspectionOutlivesAStoreThatIsAway(t *testing.T) {
	store, err := redisstore.New("redis://127.0.0.1:1", redisstore.Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Shut()
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	i := &inspection{store: store, cluster: new(daemon.Cluster), log: zerolog.Nop()}
	if err := i.run(ctx); err != nil {
		t.Errorf("a store that can't be reached ends the host: %v", err)
	}
	if err := i.ready(); !errors.Is(err, errNotInspected) {
		t.Errorf("ready without a store: %v", err)
	}
}

func TestDangersOfARedisOffLoopback(t *testing.T) {
	for url, want := range map[string][]string{
		"":                             nil,
		"redis://127.0.0.1:6379/0":     nil,
		"redis://localhost,[::1]:7000": nil,
		"redis://redis.internal":       {"rediss://", "LIMPET_REDIS"},
		"redis://127.0.0.1:7000,10.0.0.2?cluster=true": {"rediss://", "LIMPET_REDIS"},
		"redis://:secret@10.0.0.1:6379":                {"rediss://"},
		"rediss://10.0.0.1":                            {"LIMPET_REDIS"},
		"rediss://limpet:secret@10.0.0.1/3":            nil,
		"redis://s1,s2/0?master_name=limpet":           {"rediss://", "LIMPET_REDIS"},
	} {
		got := (&storeFlags{redis: url}).dangers()
		if len(got) != len(want) {
			t.Errorf("%s: %q, want %d warnings", url, got, len(want))
			continue
		}
		for i, line := range got {
			if !strings.Contains(line, want[i]) || strings.Contains(line, "secret") {
				t.Errorf("%s: %q, want %s and no password", url, line, want[i])
			}
		}
	}
}
