package host

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/base/cluster/certs"
	"github.com/limpet-games/limpet/internal/base/sys/textfile"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
)

// storeFlags select the store and its protection.
type storeFlags struct {
	redis, dir    string
	redisTLS      daemon.RedisTLS
	maxBytes      int
	allowEviction bool
	keyFile       string
	lostKeys      []string
	seal          snapshot.SealOptions

	local      *sqlitestore.Store // set by open; nil with Redis
	inspection *inspection        // set by open; nil with SQLite
	unsealed   snapshot.Store     // set by open
}

func (s *storeFlags) register(f *flags.Set) {
	f.String(&s.redis, "redis", "", "URL",
		"Redis store: redis://[USER:PASSWORD@]HOST:PORT/DB, rediss:// for TLS; add ?master_name=NAME for Sentinel"+
			" or ?cluster=true; percent-encode / # ? @ % in passwords",
		checkRedisURL)
	s.redisTLS.Register(f)
	f.String(&s.dir, "data", "", "DIR",
		"SQLite store directory on a local disk; hosts on one machine can share it")
	f.Int(&s.maxBytes, "checkpoint-bytes", snapshot.HostMaxBytes, 4<<10, 16<<20,
		"maximum checkpoint size after compression, up to 16 MiB; larger ones are rejected and reported")
	s.registerKeys(f)
	f.Bool(&s.allowEviction, "insecure-allow-eviction",
		"accept a Redis that may evict keys and silently lose rooms")
}

func (s *storeFlags) registerKeys(f *flags.Set) {
	f.String(&s.keyFile, "checkpoint-keys-file", "", "FILE",
		"keys that authenticate stored data, 64 hex digits per line; the first seals, all verify; same file on "+
			"all hosts")
	f.Bool(&s.seal.Encrypt, "checkpoint-encrypt",
		"also encrypt stored data; requires --checkpoint-keys-file")
	f.Bool(&s.seal.AcceptUnsealed, "insecure-accept-unsealed",
		"load rooms saved without keys; anyone with write access to the store can then forge rooms")
	f.List(&s.lostKeys, "lost-checkpoint-keys", "IDS", "stop reporting the records that need these keys, which are gone for good", checkKeyID)
}

func checkKeyID(id string) error {
	if len(id) != 8 || strings.Trim(id, "0123456789abcdef") != "" {
		return errors.New("want the 8 hex digits with which the problem names the key")
	}
	return nil
}

// address says where the store is. It may contain a password.
func (s *storeFlags) address() string {
	if s.dir == "" {
		return s.redis
	}
	if dir, err := filepath.Abs(s.dir); err == nil {
		return dir
	}
	return s.dir
}

// maxKeyFile is the maximum size of the checkpoint keys file.
const maxKeyFile = 1 << 20

// sealed wraps the store with the checkpoint keys, if there are any.
func (s *storeFlags) sealed(store snapshot.Store) (snapshot.Store, error) {
	if s.keyFile == "" {
		return store, nil
	}
	text, err := textfile.Read(s.keyFile, maxKeyFile)
	if err != nil {
		return nil, fmt.Errorf("--checkpoint-keys-file: %w", err)
	}
	keys, err := snapshot.ParseKeyring(string(text), s.seal)
	if err != nil {
		return nil, fmt.Errorf("--checkpoint-keys-file %s: %w", s.keyFile, err)
	}
	return snapshot.Sealed(store, keys), nil
}

func (s *storeFlags) check() error {
	if s.keyFile == "" && s.seal.Encrypt {
		return errors.New("--checkpoint-encrypt requires --checkpoint-keys-file")
	}
	if s.keyFile == "" && s.seal.AcceptUnsealed {
		return errors.New("--insecure-accept-unsealed requires --checkpoint-keys-file; without keys nothing is sealed")
	}
	if (s.redis == "") == (s.dir == "") {
		return errors.New("specify exactly one of --redis URL and --data DIR as the store")
	}
	return s.redisTLS.Check(s.redis)
}

func (s *storeFlags) open(p *daemon.Wiring) (snapshot.Store, error) {
	store, err := s.openPlain(p)
	if err != nil {
		return nil, err
	}
	s.unsealed = store
	for _, line := range s.dangers() {
		p.Log.Warn().Msg(line)
	}
	if s.seal.AcceptUnsealed {
		p.Log.Warn().Msg("--insecure-accept-unsealed: anyone with write access to the store can forge rooms; remove the" +
			" flag once all rooms have been saved")
	}
	if store, err = s.sealed(store); err != nil {
		return nil, daemon.BadSetting(err)
	}
	p.CheckBeforeRestart(func(trial *daemon.Wiring) error {
		_, keys := s.sealed(store)
		_, certificates := s.redisTLS.Open(certs.Watch{Log: trial.Log, What: "redis"})
		return errors.Join(keys, certificates)
	})
	return store, nil
}

// openTimeout bounds the opening of the embedded store. Hosts that start together wait for each other's checks of the file.
const openTimeout = 30 * time.Second

func (s *storeFlags) openPlain(p *daemon.Wiring) (snapshot.Store, error) {
	if s.dir != "" {
		if build, ok := debug.ReadBuildInfo(); ok {
			warnOfUntestedLibc(p.Log, build)
		}
		ctx, cancel := context.WithTimeout(context.Background(), openTimeout)
		defer cancel()
		store, err := sqlitestore.Open(ctx, s.dir, sqlitestore.Config{MaxBytes: s.maxBytes})
		if errors.Is(err, context.DeadlineExceeded) { // no setting is wrong, so a supervisor should try again
			return nil, fmt.Errorf("%w: the machine is overloaded, or another process has locked the database", err)
		}
		if err != nil {
			return nil, daemon.BadSetting(err)
		}
		p.Defer(store.Shut)
		p.Parts.Add("disk faults", func(ctx context.Context) error { return logDiskFaults(ctx, store, p.Log) })
		s.local = store
		return store, nil
	}
	return s.openRedis(p)
}

// underDev reports whether limpet dev has started this process.
func underDev() bool { return os.Getenv(flags.DevNodeVariable) != "" }
