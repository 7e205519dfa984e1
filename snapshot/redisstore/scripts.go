package redisstore

import (
	"context"
	_ "embed" // the scripts

	"github.com/redis/go-redis/v9"
)

// Every script compares epoch, nonce and seq, which makes it idempotent.
var (
	//go:embed scripts/common.lua
	common string
	//go:embed scripts/server.lua
	serverSource string
	//go:embed scripts/packed.lua
	packedSource string
	//go:embed scripts/claim.lua
	claimSource string
	//go:embed scripts/save.lua
	saveSource string
	//go:embed scripts/append.lua
	appendSource string
	//go:embed scripts/hand_off.lua
	handOffSource string
	//go:embed scripts/beat.lua
	beatSource string
	//go:embed scripts/note.lua
	noteSource string
	//go:embed scripts/hold.lua
	holdSource string
	//go:embed scripts/close.lua
	closeSource string
	//go:embed scripts/check.lua
	checkSource string
	//go:embed scripts/load.lua
	loadSource string
	//go:embed scripts/mend.lua
	mendSource string
	//go:embed scripts/take_lease.lua
	takeLeaseSource string
	//go:embed scripts/end_lease.lua
	endLeaseSource string
	//go:embed scripts/remind.lua
	remindSource string
	//go:embed scripts/take_due.lua
	takeDueSource string
	//go:embed scripts/table.lua
	tableSource string
	//go:embed scripts/change_table.lua
	changeTableSource string

	claimScript     = redis.NewScript(common + serverSource + claimSource)
	saveScript      = redis.NewScript(common + saveSource)
	appendScript    = redis.NewScript(common + packedSource + appendSource)
	handOffScript   = redis.NewScript(common + handOffSource)
	beatScript      = redis.NewScript(serverSource + beatSource)
	noteScript      = redis.NewScript(noteSource)
	holdScript      = redis.NewScript(holdSource)
	closeScript     = redis.NewScript(common + closeSource)
	checkScript     = redis.NewScript(checkSource)
	loadScript      = redis.NewScript(common + loadSource)
	mendScript      = redis.NewScript(mendSource)
	takeLeaseScript = redis.NewScript(takeLeaseSource)
	endLeaseScript  = redis.NewScript(endLeaseSource)
	remindScript    = redis.NewScript(remindSource)
	takeDueScript   = redis.NewScript(takeDueSource)

	tableScript       = redis.NewScript(tableSource)
	changeTableScript = redis.NewScript(packedSource + changeTableSource)
)

// pipeline runs calls in one round trip per node, in order if they share a slot. Each call holds its own outcome. A
// node that does not have a script, for example after a restart or a failover, receives its source in a second round
// trip. Writes then wait for a replica, if there is one.
func (s *Store) pipeline(ctx context.Context, calls []*call) {
	writes := s.awaiting(ctx, calls)
	s.run(ctx, calls)
	for _, c := range calls {
		if c.moving() {
			s.runWhileMoving(ctx, c)
		}
		if err := c.failure(); err != nil {
			c.cmd.SetErr(explained(err))
		}
	}
	confirmAll(ctx, writes)
}

func (s *Store) run(ctx context.Context, calls []*call) {
	s.runOnce(ctx, calls, (*redis.Script).EvalSha)
	var again []*call
	for _, c := range calls {
		if c.unknownScript() {
			again = append(again, c)
		}
	}
	if len(again) > 0 {
		s.runOnce(ctx, again, (*redis.Script).Eval)
	}
}

type evaluate func(sc *redis.Script, ctx context.Context, to redis.Scripter, keys []string, args ...any) *redis.Cmd

// runOnce performs one round trip. Each command has its own error, except that a failure to connect fails them all.
func (s *Store) runOnce(ctx context.Context, calls []*call, eval evaluate) {
	p := s.client.Pipeline()
	for _, c := range calls {
		if c.blob != nil {
			c.set = p.SetArgs(ctx, c.blobKey, c.blob, redis.SetArgs{Mode: "nx", TTL: blobTTL})
		}
		c.cmd = eval(c.script, ctx, p, c.keys, c.args...)
	}
	if _, err := p.Exec(ctx); err != nil {
		for _, c := range calls {
			if c.cmd.Err() == nil && c.cmd.Val() == nil {
				c.cmd.SetErr(err)
			}
		}
	}
}
