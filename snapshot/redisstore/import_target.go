package redisstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/limpet-games/limpet/snapshot/storedump"
)

// While an import is incomplete, a hash takes the place of the store ID. It makes every heartbeat fail, so that no host
// of any release runs rooms. The import ends by deleting it, and the first host then creates the store ID. So a copy
// without a store ID has never been used, and may be replaced.

// guardKey returns the key of the store ID, or of the first in a Cluster.
func (s *Store) guardKey() string {
	if s.cluster {
		return clusterTags(s.cfg.Prefix)[0] + ":mark"
	}
	return "{" + s.cfg.Prefix + "}:mark"
}

// sourceKey returns the key that holds the ID of the imported store.
func (s *Store) sourceKey() string { return "{" + s.cfg.Prefix + "}:copy" }

var errIncompleteCopy = fmt.Errorf("%w: it holds an incomplete copy of another store: wait for limpet restore or install, or run that again",
	ErrUnsuitable)

// importState returns the ID of the store that was imported last, if any, and whether that import is incomplete.
func (s *Store) importState(ctx context.Context) (source string, incomplete bool, err error) {
	if source, err = s.client.Get(ctx, s.sourceKey()).Result(); err != nil && !errors.Is(err, redis.Nil) {
		return "", false, err
	}
	guard, err := s.client.Type(ctx, s.guardKey()).Result()
	return source, guard == "hash", err
}

// keyClass is what a key tells about a store.
type keyClass int

const (
	otherKey keyClass = iota // of another prefix, or the source of an import, or a redirect
	dataKey
	leaseKey
	takenKey // the marker of a lease
	hostKey  // the store ID, its owner or a heartbeat
)

func (s *Store) classOf(key string) keyClass {
	tag, rest, _ := strings.Cut(key, "}")
	own := "{" + s.cfg.Prefix
	switch lease := strings.HasPrefix(tag, own+":lease:"); {
	case lease && rest == "":
		return leaseKey
	case lease:
		return takenKey
	case strings.HasPrefix(tag, own+slotTagInfix) && !strings.HasPrefix(rest, dueInfix):
		return hostKey
	case strings.HasPrefix(tag, own+":"):
		return dataKey
	case tag != own && (!s.cluster || !slices.Contains(clusterTags(s.cfg.Prefix), tag+"}")):
		return otherKey
	case tag != own && strings.HasPrefix(rest, ":table:"): // see Shards
		return dataKey
	case rest == ":mark" || rest == ":owner" || strings.HasPrefix(rest, ":beat:"):
		return hostKey
	case tag != own || rest == ":copy" || rest == ":redirect":
		return otherKey
	}
	return dataKey
}

// eachKeys calls f for every page of the keys that may belong to the store.
func (s *Store) eachKeys(ctx context.Context, f func(keys []string) error) error {
	nodes, err := s.masters(ctx)
	if err != nil {
		return err
	}
	for _, node := range nodes {
		for cursor, more := uint64(0), true; more; more = cursor != 0 {
			var keys []string
			if keys, cursor, err = node.Scan(ctx, cursor, "{"+s.cfg.Prefix+"*", importSteps).Result(); err == nil {
				err = f(keys)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// survey is what the keys tell about a store.
type survey struct {
	data string // one key with data, if any
	used bool   // a host has connected
	live bool   // a host is running
	room bool   // there is a room, or the tombstone of one
}

func (s *Store) survey(ctx context.Context) (found survey, err error) {
	err = s.eachKeys(ctx, func(keys []string) error {
		for _, key := range keys {
			switch s.classOf(key) {
			case dataKey:
				_, isRoom := s.roomOf(key)
				found.data, found.room = key, found.room || isRoom
			case hostKey:
				found.used = true
			case leaseKey:
				left, err := s.client.PTTL(ctx, key).Result()
				if err != nil {
					return err
				}
				if left > storedump.MaxProcessLease {
					found.data = key
				} else if left > 0 {
					found.live = true
				}
			}
		}
		return nil
	})
	return found, err
}

// remove deletes the store's keys of some classes, except for the guard.
func (s *Store) remove(ctx context.Context, classes ...keyClass) error {
	return s.eachKeys(ctx, func(keys []string) error {
		p := s.client.Pipeline()
		for _, key := range keys {
			if slices.Contains(classes, s.classOf(key)) && key != s.guardKey() {
				p.Unlink(ctx, key)
			}
		}
		_, err := p.Exec(ctx)
		return err
	})
}

const useAnother = "use an empty Redis or database, or add another prefix=NAME to the URL"

// beginImport checks that nothing would be lost unasked, and leaves an empty store that is marked as an incomplete copy.
func (s *Store) beginImport(ctx context.Context, source string, replace bool) error {
	last, incomplete, err := s.importState(ctx)
	if err != nil {
		return err
	}
	found, err := s.survey(ctx)
	switch {
	case err != nil:
		return err
	case found.live:
		return errors.New("hosts are running on this Redis: stop them, or " + useAnother)
	case replace:
	case found.data != "" && last != source:
		return fmt.Errorf("this Redis already holds another store, with keys such as %q: %s", found.data, useAnother)
	case found.data != "" && found.used && !incomplete:
		return errors.New("hosts have used the earlier copy in this Redis, so it may be newer than the source: " + useAnother)
	}
	// A repeated import begins with deletions, which even a full Redis accepts.
	p := s.client.Pipeline()
	if !incomplete && found.used {
		p.Unlink(ctx, s.guardKey())
	}
	if !incomplete {
		p.HSet(ctx, s.guardKey(), "incomplete", "copy")
	}
	if _, err := p.Exec(ctx); err != nil {
		return err
	}
	if last != source {
		switch before, err := s.client.GetSet(ctx, s.sourceKey(), source).Result(); {
		case err != nil && !errors.Is(err, redis.Nil):
			return err
		case before != last:
			return errOtherImport
		}
	}
	return s.remove(ctx, dataKey, leaseKey, takenKey)
}

var errOtherImport = errors.New("another copy is writing to this Redis, or Redis has lost data")

// endImport marks a verified copy as complete.
func (s *Store) endImport(ctx context.Context, source string) error {
	switch found, err := s.survey(ctx); {
	case err != nil:
		return err
	case found.live:
		return errors.New("hosts were started on this Redis during the copy: stop them")
	}
	switch last, incomplete, err := s.importState(ctx); {
	case err != nil:
		return err
	case last != source || !incomplete:
		return errOtherImport
	}
	if err := s.remove(ctx, hostKey); err != nil {
		return err
	}
	if err := s.awaitReplicas(ctx); err != nil {
		return err
	}
	return s.client.Unlink(ctx, s.guardKey()).Err()
}

// awaitReplicas waits until WaitReplicas replicas have all writes so far.
func (s *Store) awaitReplicas(ctx context.Context) error {
	if s.cfg.WaitReplicas == 0 {
		return nil
	}
	if s.cluster { // a pipeline's WAIT would go to any one node
		return s.awaitShards(ctx)
	}
	p := s.client.Pipeline()
	p.HSet(ctx, s.guardKey(), "incomplete", "replication") // WAIT covers what precedes the connection's last write
	replicas := p.Do(ctx, "WAIT", s.cfg.WaitReplicas, importReplicaTimeout.Milliseconds())
	if _, err := p.Exec(ctx); err != nil {
		return err
	}
	if n, _ := replicas.Int(); n < s.cfg.WaitReplicas {
		return fmt.Errorf("%w: acknowledged by %d", errNotReplicated, n)
	}
	return nil
}

// awaitShards is awaitReplicas on a Cluster.
func (s *Store) awaitShards(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, importReplicaTimeout)
	defer cancel()
	nodes, err := s.masters(ctx)
	for addr := range nodes {
		err = cmp.Or(err, reread(ctx, func() error { return s.replicationAt(addr).confirm(ctx, "") }))
	}
	return cmp.Or(err, s.remove(ctx, hostKey)) // the probes must not look like a host's use of the copy
}

// importReplicaTimeout is how long an import waits for replicas at its end. It must be below importTimeout.
const importReplicaTimeout = 30 * time.Second
