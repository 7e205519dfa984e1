//go:build !limpetnoredis

package host

import (
	"errors"
	"os"
	"slices"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/cluster/certs"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/redisstore"
)

func checkRedisURL(url string) error {
	_, _, err := redisstore.ParseURL(url)
	return err
}

// openRedis returns the store of a host, which inspects it once it is reachable.
func (s *storeFlags) openRedis(p *daemon.Wiring) (snapshot.Store, error) {
	store, err := s.newRedis(certs.Watch{Log: p.Log, Metrics: p.Metrics, What: "redis"}, redisstore.Config{
		AllowEviction: s.allowEviction || underDev(), AssumeDurable: underDev(), AwaitAdmission: !wasAdmitted(p.Inherited),
	})
	if err != nil {
		return nil, daemon.BadSetting(err)
	}
	p.Defer(store.Shut)
	i := &inspection{store: store, log: p.Log}
	s.inspection = i
	p.Parts.Add("store inspection", i.run)
	p.Ops.Ready("store", i.ready)
	return store, nil
}

// openStoredRedis returns the store of a command.
func (s *storeFlags) openStoredRedis() (snapshot.Store, error) {
	store, err := s.newRedis(certs.Watch{Log: zerolog.Nop(), What: "redis"}, redisstore.Config{})
	if err != nil {
		return nil, err
	}
	return store, nil
}

// logRedisClient sends the client library's output to a log.
func logRedisClient(log zerolog.Logger) { redisstore.LogClient(log) }

// isVolatile reports whether the host has refused to begin a store on its Redis.
func isVolatile(err error) bool { return errors.Is(err, redisstore.ErrVolatile) }

// troubleOf returns what Redis has said in an error, or nil.
func troubleOf(err error) error {
	if t, ok := errors.AsType[*redisstore.Trouble](err); ok {
		return t
	}
	return nil
}

// newRedis creates a client without connecting.
func (s *storeFlags) newRedis(w certs.Watch, cfg redisstore.Config) (*redisstore.Store, error) {
	settings, err := s.redisTLS.Open(w)
	if err != nil {
		return nil, err
	}
	cfg.MaxBytes, cfg.TLS = s.maxBytes, settings
	return redisstore.New(s.redis, cfg)
}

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
