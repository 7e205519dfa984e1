package host

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/internal/base/cluster/certs"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/snapshot/redisstore"
)

// A host, and what reads its store beside it, reach Redis with the same certificates.
func TestRedisCertificates(t *testing.T) {
	missing := filepath.Join(t.TempDir(), "redis-ca.pem")
	s := storeFlags{redis: "rediss://127.0.0.1:1", redisTLS: daemon.RedisTLS{CA: missing}}
	if err := s.check(); err != nil {
		t.Fatal(err)
	}
	if _, err := s.newRedis(certs.Watch{}, redisstore.Config{}); err == nil || !strings.Contains(err.Error(), missing) {
		t.Errorf("a host with a CA that is not there: %v", err)
	}
	if _, err := s.openStoredPlain(t.Context()); err == nil || !strings.Contains(err.Error(), missing) {
		t.Errorf("reading a store with a CA that is not there: %v", err)
	}
	for want, s := range map[string]storeFlags{
		"want --redis rediss://": {redis: "redis://127.0.0.1:1", redisTLS: daemon.RedisTLS{CA: missing}},
		"set together":           {redis: "rediss://127.0.0.1:1", redisTLS: daemon.RedisTLS{Cert: missing}},
	} {
		if err := s.check(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}
