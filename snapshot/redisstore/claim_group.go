package redisstore

import (
	"context"
	_ "embed"
	"errors"
	"slices"

	"github.com/redis/go-redis/v9"
)

//go:embed scripts/claim_group.lua
var claimGroupSource string

var claimGroupScript = redis.NewScript(serverSource +
	"local function claim(KEYS, ARGV)\n" + common + claimSource + "end\n" + claimGroupSource)

// claimGroupSize is the maximum number of claims in one script, during which Redis serves no other client.
const claimGroupSize = 16

// guardedKeys is the number of keys of a claim that checks a heartbeat.
const guardedKeys = 3

// runClaims is pipeline for claims with equally many arguments. It runs guarded claims in groups, because reading the
// server's ID takes longer than the rest of a claim. A server that keeps slots apart gets no guarded claims.
func (s *Store) runClaims(ctx context.Context, calls []*call) {
	if len(calls) < 2 || len(calls[0].args)*claimGroupSize > maxArgs ||
		slices.ContainsFunc(calls, func(c *call) bool { return len(c.keys) != guardedKeys }) {
		s.pipeline(ctx, calls)
		return
	}
	members := slices.Collect(slices.Chunk(calls, claimGroupSize))
	groups := make([]*call, len(members))
	for i, some := range members {
		g := &call{script: claimGroupScript}
		for _, c := range some {
			g.keys, g.args = append(g.keys, c.keys...), append(g.args, c.args...)
		}
		groups[i] = g
	}
	s.run(ctx, groups)
	// Claims are idempotent. So those of a script that failed run again singly, and one room's error affects no other.
	var single []*call
	for i, some := range members {
		answers, err := groups[i].cmd.Slice()
		_, rejected := errors.AsType[redis.Error](err)
		for k, c := range some {
			c.cmd = redis.NewCmd(ctx)
			switch {
			case err != nil && !rejected:
				c.cmd.SetErr(explained(err))
			case len(answers) != len(some):
				single = append(single, c)
			default:
				if c.cmd.SetVal(answers[k]); c.moving() {
					single = append(single, c)
				}
			}
		}
	}
	if len(single) > 0 {
		s.pipeline(ctx, single)
	}
}
