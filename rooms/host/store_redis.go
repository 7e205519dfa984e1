package host

import (
	"os"
	"slices"

	"github.com/limpet-games/limpet/internal/base/cluster/certs"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/snapshot/redisstore"
)

// openRedis creates a client without connecting.
func (s *storeFlags) openRedis(w certs.Watch, cfg redisstore.Config) (*redisstore.Store, error) {
	settings, err := s.redisTLS.Open(w)
	if err != nil {
		return nil, err
	}
	cfg.MaxBytes, cfg.TLS = s.maxBytes, settings
	return redisstore.New(s.redis, cfg)
}

// underDev reports whether limpet dev has started this process.
func underDev() bool { return os.Getenv(flags.DevNodeVariable) != "" }

// adviceIfEmpty returns how to do without the rooms that the serve above this host has stored in Redis, or "" if there are none.
func adviceIfEmpty() string {
	dir := datadir.Dir(os.Getenv(flags.ServeDataVariable))
	if dir == "" {
		return ""
	}
	if state, _ := dir.ReadState(); !state.RedisUsed { // serve has just written it, or failed
		return ""
	}
	return "to start without those rooms, stop the server and remove " + dir.Path(datadir.StateFile)
}

// dangers returns the security warnings for a Redis that is not on loopback.
func (s *storeFlags) dangers() (lines []string) {
	if s.redis == "" {
		return nil
	}
	o, _, err := redisstore.ParseURL(s.redis)
	if err != nil || !slices.ContainsFunc(o.Addrs, func(at string) bool { return !flags.Loopback(at) }) {
		return nil
	}
	if o.TLSConfig == nil {
		lines = append(lines, "--redis is not encrypted: rooms and the password can be read, and rooms changed, in "+
			"transit; use rediss:// or a private network")
	}
	if o.Password == "" {
		lines = append(lines, "--redis has no password: anyone who can reach it can read, forge and delete rooms; set "+
			"one, and pass the URL in LIMPET_REDIS")
	}
	return lines
}
