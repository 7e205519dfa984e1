package redisstore

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	_ "embed"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/snapshot"
)

// A store belongs to one cluster, which it knows by its name and its secrets. A host that differs in either is refused, unless the
// operator has named that owner in [Config.TakeOver], and the owner's hosts have stopped.
//
// No backup by Limpet includes the record, so a store that was imported belongs to the first cluster that uses it. So
// does a store of a release that kept no record.

// Owner identifies a cluster.
type Owner struct {
	Name    string   `json:"name"`
	Secrets []string `json:"secrets,omitempty"` // the IDs of all that it accepts
}

func (o Owner) sharesSecret(other Owner) bool {
	if len(o.Secrets) == 0 && len(other.Secrets) == 0 {
		return true
	}
	return slices.ContainsFunc(o.Secrets, func(id string) bool { return slices.Contains(other.Secrets, id) })
}

func (o Owner) is(other Owner) bool { return o.Name == other.Name && o.sharesSecret(other) }

// id names the cluster for [Config.TakeOver]. Once a store has another owner, that setting is therefore spent.
func (o Owner) id() string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q", o.Name, slices.Sorted(slices.Values(o.Secrets))))
	return hex.EncodeToString(sum[:4])
}

// ownerRecord is a stored format.
type ownerRecord struct {
	Owner
	Renewal string `json:"renewal"` // differs with each write, and so shows that the owner's hosts run
}

// ownerSilence is how long a record must stay unchanged until its owner counts as stopped.
const ownerSilence = 4 * WatchInterval

//go:embed scripts/own.lua
var ownSource string

func (s *Store) ownerKey() string { return "{" + s.cfg.Prefix + "}:owner" }

// readOwner returns the text of the record, which is empty if there is none.
func (s *Store) readOwner(ctx context.Context) (string, error) {
	ctx, cancel := snapshot.WithDeadline(ctx)
	defer cancel()
	text, err := s.client.Get(ctx, s.ownerKey()).Result()
	if errors.Is(err, redis.Nil) {
		return "", nil
	}
	return text, err
}

// writeOwner replaces the record, and returns the previous one. If expected is set, it replaces only that record.
func (s *Store) writeOwner(ctx context.Context, o Owner, expected *string) (string, error) {
	ctx, cancel := snapshot.WithDeadline(ctx)
	defer cancel()
	text, err := json.Marshal(ownerRecord{o, rand.Text()})
	if err != nil {
		return "", err
	}
	args := []any{text, expected != nil, ""}
	if expected != nil {
		args[2] = *expected
	}
	return s.client.Eval(ctx, ownSource, []string{s.ownerKey()}, args...).Text()
}

// otherOwner returns the cluster that a record names, unless that is self. A record that cannot be read names nobody.
func otherOwner(record string, self Owner) (other Owner, found bool) {
	var r ownerRecord
	if json.Unmarshal([]byte(record), &r) != nil {
		return Owner{}, false
	}
	return r.Owner, !r.is(self)
}

// checkOwner returns the store's record if self may use the store, and otherwise an ErrUnsuitable.
func (s *Store) checkOwner(ctx context.Context, self Owner) (record string, err error) {
	if record, err = s.readOwner(ctx); err != nil {
		return "", err
	}
	other, found := otherOwner(record, self)
	if !found {
		return record, nil
	}
	if other.id() != s.cfg.TakeOver {
		return "", s.errStranger(other, self)
	}
	for began := time.Now(); time.Since(began) < ownerSilence; {
		if !retry.Sleep(ctx, WatchInterval/4) {
			return "", context.Cause(ctx)
		}
		now, err := s.readOwner(ctx)
		if err != nil {
			return "", err
		}
		if now == record {
			continue
		}
		if other, found := otherOwner(now, self); found {
			return "", fmt.Errorf("%w; take_over works only once all its hosts have stopped", s.errOtherCluster(other, self))
		}
		return now, nil // another host of this cluster has taken the store over
	}
	return record, nil
}

// CheckUnowned returns an ErrUnsuitable if the store belongs to a cluster, other than that of [Config.TakeOver]. It is for a server that
// has no secret yet, and tells it before it changes anything.
func (s *Store) CheckUnowned(ctx context.Context) error {
	record, err := s.readOwner(ctx)
	if other, found := otherOwner(record, Owner{}); found && other.id() != s.cfg.TakeOver {
		return s.errStranger(other, Owner{})
	}
	return err
}

func (s *Store) errStranger(other, self Owner) error {
	return fmt.Errorf("%w; only if this cluster replaces that one, stop its hosts and add take_over=%s to the URL",
		s.errOtherCluster(other, self), other.id())
}

func (s *Store) errOtherCluster(other, self Owner) error {
	return fmt.Errorf("%w: it holds the store of %s, under the prefix %s: add another prefix=NAME to the URL, or use another Redis",
		ErrUnsuitable, other.describe(self), s.cfg.Prefix)
}

// describe says how o differs from self.
func (o Owner) describe(self Owner) string {
	if o.Name == self.Name {
		return fmt.Sprintf("a cluster that is also named %q, but has another secret", o.Name)
	}
	return fmt.Sprintf("the cluster %q", o.Name)
}

// takeOwnership is checkOwner, and then records self as the owner.
func (s *Store) takeOwnership(ctx context.Context, self Owner) error {
	for {
		record, err := s.checkOwner(ctx, self)
		if err != nil {
			return err
		}
		was, err := s.writeOwner(ctx, self, &record)
		if _, contested := otherOwner(was, self); err != nil || was == record || was != "" && !contested {
			return err
		}
	}
}
