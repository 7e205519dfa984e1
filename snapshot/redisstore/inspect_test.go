//go:build integration

package redisstore

import (
	"errors"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/snapshot/storetest"
	"github.com/limpet-games/limpet/test/support/wait"
)

func TestInspect(t *testing.T) {
	primary, _ := storetest.StartRedis(t)
	host, port, _ := strings.Cut(strings.TrimPrefix(primary, "redis://"), ":")
	for _, tt := range []struct {
		name    string
		args    []string
		query   string
		refused string
		warned  []string
	}{
		{name: "nothing on disk"}, // which is for Admit to judge
		{name: "append-only", args: []string{"--appendonly", "yes"}},
		{name: "evicting", args: []string{"--maxmemory-policy", "allkeys-lru"}, refused: "CONFIG SET maxmemory-policy noeviction"},
		{name: "evicting what expires", args: []string{"--maxmemory-policy", "volatile-ttl"}, refused: "volatile-ttl"},
		{name: "evicting, allowed", args: []string{"--maxmemory-policy", "allkeys-lru"}, query: "?allow_eviction=true",
			warned: []string{"rooms may be lost"}},
		{name: "without CONFIG", args: []string{"--rename-command", "CONFIG", "", "--appendonly", "yes"}},
		{name: "without CONFIG, evicting", args: []string{"--rename-command", "CONFIG", "", "--maxmemory-policy", "allkeys-random"}, refused: "allkeys-random"},
		{name: "as managed ones begin", args: []string{"--rename-command", "CONFIG", "", "--maxmemory-policy", "volatile-lru"},
			refused: "set maxmemory-policy to noeviction in the server's configuration, or in the provider's settings"},
		{name: "without CONFIG, nothing on disk", args: []string{"--rename-command", "CONFIG", ""}},
		{name: "without INFO", args: []string{"--user", "default", "on", "nopass", "~*", "&*", "+@all", "-info"}, warned: []string{"ACL SETUSER"}},
		{name: "a replica", args: []string{"--replicaof", host, port}, refused: "replica"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			url, _ := storetest.StartRedis(t, tt.args...)
			s, warnings, err := Open(wait.Context(t), url+tt.query, Config{})
			if err == nil {
				defer s.Shut()
			}
			if tt.refused != "" {
				if !errors.Is(err, ErrUnsuitable) || !strings.Contains(err.Error(), tt.refused) || strings.Contains(err.Error(), "\n") {
					t.Errorf("got %v, want a refusal with %q", err, tt.refused)
				}
				if errors.Is(err, ErrReplica) != (tt.name == "a replica") {
					t.Errorf("%v is a replica's refusal, or is not", err)
				}
				return
			}
			if err != nil || len(warnings) != len(tt.warned) {
				t.Fatalf("%q, %v; want %d warnings", warnings, err, len(tt.warned))
			}
			for i, w := range warnings {
				if !strings.Contains(w, tt.warned[i]) || strings.Contains(w, "\n") {
					t.Errorf("warning %q, want one line with %q", w, tt.warned[i])
				}
			}
		})
	}
}

func TestOpenUnreachable(t *testing.T) {
	url, redis := storetest.StartRedis(t)
	redis.Kill()
	if _, _, err := Open(wait.Context(t), url, Config{}); err == nil || errors.Is(err, ErrUnsuitable) {
		t.Errorf("got %v", err)
	}
	if _, err := New(url+"?prefix=a b", Config{}); err == nil {
		t.Error("took a bad prefix")
	}
}
