// Package redisstore, which games do not need, implements [snapshot.Store] on Redis: a single server, a Sentinel group
// or a Cluster. See layout.go for the keys and scripts, and docs/operations/redis.md for the server settings.
package redisstore

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/limpet-games/limpet/internal/base/sys/recent"
	"github.com/limpet-games/limpet/snapshot"
)

const (
	// inlineLimit is the size of the largest checkpoint that is passed to a script, since Lua copies its arguments. A
	// larger one is set under its own key, and the script updates a pointer.
	inlineLimit = 4 << 10
	// blobTTL expires a large checkpoint if its process crashed before updating the pointer. The script that updates
	// the pointer removes the expiry.
	blobTTL = time.Minute
	// leaseMarkerTTL is how long the name of an ended lease is rejected. Each process start generates new names, so this
	// only has to outlast delayed requests.
	leaseMarkerTTL = 7 * 24 * time.Hour
	// tombstone is how long a closed room's epoch is kept. Later claims still get higher epochs, because epochs are
	// above the server's clock.
	tombstone = snapshot.TombstonesKept
	// batch is the maximum number of calls per pipeline, which limits the size of the replies.
	batch = 128
)

// Config configures a Store. Zero fields use the defaults.
type Config struct {
	Prefix   string // prefix of all keys; default "limpet"
	MaxBytes int    // maximum size of a checkpoint; default snapshot.DefaultMaxBytes
	PoolSize int    // maximum connections per Redis node; default 16
	// AllowEviction accepts a Redis that may evict keys, which silently loses rooms and leases.
	AllowEviction bool
	// Password, if set, replaces the password in the URL. It is not percent-encoded.
	Password string
	// TLS returns the configuration for each new connection to a rediss:// URL, which allows certificate rotation. The
	// default uses the system's CAs and no client certificate.
	TLS func() *tls.Config
	// WaitReplicas is the number of replicas without which no write succeeds. With 0, a write waits for one replica while
	// there is one that answers; see [Store.Watch].
	WaitReplicas int
	// AssumeDurable accepts a Redis whose settings show that a crash would lose confirmed writes.
	AssumeDurable bool
	// TakeOver names the cluster from which [Store.Admit] may take the store, as a refusal has named it.
	TakeOver string
	// AwaitAdmission makes all calls fail until [Store.Admit] has accepted the Redis.
	AwaitAdmission bool
}

// Store implements [snapshot.Store] on Redis. It checks for cancellation only before a call, but honors the deadline
// during it, unless a large reply keeps arriving. A call fails if the server is unresponsive for 1 s.
type Store struct {
	cfg    Config
	client redis.UniversalClient
	addrs  []string // the addresses in the URL
	secure *dialer  // nil without TLS
	ended  endedHolders

	cluster bool // client is a Cluster client
	beats   beats
	slots   slotProbe

	admission *admission
	primaries primaries
	watch     watchState

	reminders      reminderLayout // in which this process writes
	otherReminders reminderLayout // in which earlier releases have written; only on a Cluster
	moved          moveLog        // from otherReminders to reminders

	topology *topology // nil without a Cluster
	follower *follower // nil without Sentinels
}

var _ snapshot.Store = (*Store)(nil)

// Open connects to the Redis at a URL (see [ParseURL]) and calls [Store.Inspect]. Each warning is a single line that
// tells an operator what to fix.
func Open(ctx context.Context, rawURL string, cfg Config) (s *Store, warnings []string, err error) {
	s, err = New(rawURL, cfg)
	if err != nil {
		return nil, nil, err
	}
	warnings, err = s.Inspect(ctx)
	if err != nil {
		_ = s.Shut()
		return nil, nil, err
	}
	return s, warnings, nil
}

// New is like Open, but does not inspect the server or use the network.
func New(rawURL string, cfg Config) (*Store, error) { return newStore(rawURL, cfg, ioTimeout) }

// newStore returns a store whose servers may take the given time to respond.
func newStore(rawURL string, cfg Config, timeout time.Duration) (*Store, error) {
	opts, set, err := ParseURL(rawURL)
	if err != nil {
		return nil, err
	}
	if set.Prefix != "" {
		cfg.Prefix = set.Prefix
	}
	cfg.AllowEviction = cfg.AllowEviction || set.AllowEviction
	cfg.AssumeDurable = cfg.AssumeDurable || set.AssumeDurable
	cfg.TakeOver = cmp.Or(set.TakeOver, cfg.TakeOver)
	cfg.WaitReplicas = max(cfg.WaitReplicas, set.WaitReplicas)
	if cfg.Prefix == "" {
		cfg.Prefix = "limpet"
	}
	if err := checkPrefix(cfg.Prefix); err != nil {
		return nil, err
	}
	if cfg.MaxBytes <= 0 {
		cfg.MaxBytes = snapshot.DefaultMaxBytes
	}
	if cfg.PoolSize <= 0 {
		cfg.PoolSize = 16
	}
	if cfg.Password != "" {
		opts.Password = cfg.Password
	}
	var secure *dialer
	if opts.TLSConfig != nil {
		secure = newDialer(opts, cfg.TLS)
		opts.Dialer = secure.dial
	} else if cfg.TLS != nil {
		return nil, errors.New("redis URL: certificates require TLS: want rediss://")
	}
	s := &Store{cfg: cfg, addrs: opts.Addrs, secure: secure, admission: newAdmission(cfg.AwaitAdmission)}
	s.primaries.all = map[string]*replication{}
	if opts = tune(opts, cfg.PoolSize, timeout); opts.MasterName != "" {
		s.client, s.follower = newSentinelGroup(opts, cfg.Prefix, s.admission)
	} else {
		s.client = redis.NewUniversalClient(opts)
		s.client.AddHook(s.admission)
	}
	s.beats.byProcess = recent.NewMap[string, *witnesses](maxBeating)
	s.reminders = centralLayout(cfg.Prefix)
	if client, ok := s.client.(*redis.ClusterClient); ok {
		s.cluster, s.topology = true, newTopology(client)
		s.reminders, s.otherReminders = spreadLayout(cfg.Prefix), centralLayout(cfg.Prefix)
	}
	return s, nil
}

// Shut closes the connections.
func (s *Store) Shut() error {
	if s.follower != nil {
		s.follower.close()
	}
	if err := s.client.Close(); err != nil {
		return fmt.Errorf("close redis client: %w", err)
	}
	return nil
}
