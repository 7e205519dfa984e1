package redisstore

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/redis/go-redis/v9"
)

// A guarded claim is the only call whose keys are in different slots. An address that is not used as a Cluster may
// still keep slots apart: a Cluster of one shard rejects such a script, and so does a proxy for several shards, unless
// it runs the script on the shard of the first key. No setting reveals all of these, so the store tries it.

// slotProbe finds out whether a script can use keys in different slots.
type slotProbe struct {
	apart    atomic.Bool // it cannot; this is final
	together atomic.Bool // it could, and no claim has suggested otherwise since
}

// probeKeys is the number of slots that a probe tries. They are on one shard of two with a probability of 2^-16.
const probeKeys = 16

const probeScript = "return redis.call('EXISTS', KEYS[#KEYS])"

// canGuard reports whether a claim can read the heartbeat at the key beat. If the probe is inconclusive, as it is in an
// outage, the result is true: a guard is never dropped without evidence.
func (s *Store) canGuard(ctx context.Context, beat string) bool {
	if s.cluster || s.slots.apart.Load() {
		return false
	}
	if s.slots.together.Load() {
		return true
	}
	p := s.client.Pipeline()
	before := p.Eval(ctx, probeScript, []string{beat})
	var pairs [probeKeys]*redis.Cmd
	for i := range pairs {
		pairs[i] = p.Eval(ctx, probeScript, []string{fmt.Sprintf("{%s:probe:%d}", s.cfg.Prefix, i), beat})
	}
	after := p.Eval(ctx, probeScript, []string{beat})
	_, _ = p.Exec(ctx) // each command has its own error
	if before.Val() == nil || before.Val() != after.Val() {
		return true
	}
	for _, pair := range pairs {
		switch {
		case pair.Val() == before.Val():
		case pair.Err() == nil || unexplained(pair.Err()):
			s.slots.apart.Store(true)
			return false
		default:
			return true
		}
	}
	s.slots.together.Store(before.Val() == int64(1)) // a heartbeat that is missing looks the same on every shard
	return true
}

// observe repeats the probe before the next claim if a guarded claim ended as it would on a server that keeps slots
// apart. A managed service can add shards behind the same address.
func (p *slotProbe) observe(c *call) {
	if len(c.keys) == guardedKeys && (c.first() == "ROLLBACK" || unexplained(c.cmd.Err())) {
		p.together.Store(false)
	}
}

// unexplained reports whether err is a server's reply whose cause is unknown. Proxies word CROSSSLOT in many ways.
func unexplained(err error) bool {
	reply, ok := errors.AsType[redis.Error](err)
	return ok && cause(reply) == ""
}
