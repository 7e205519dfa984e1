//go:build integration

package redisstore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

// refusing is a redis.Hook that stands in for a service with stricter rules than Redis.
type refusing func(redis.Cmder) error

func (refusing) DialHook(next redis.DialHook) redis.DialHook { return next }

func (refuse refusing) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		if err := refuse(cmd); err != nil {
			return err
		}
		return next(ctx, cmd)
	}
}

func (refuse refusing) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) error {
		for _, cmd := range cmds {
			if err := refuse(cmd); err != nil {
				return err
			}
		}
		return next(ctx, cmds)
	}
}

// ElastiCache Serverless refuses commands with more than 3,999 arguments.
func TestLongCallsFitTheArgumentLimit(t *testing.T) {
	ctx, s := wait.Context(t), dialed(t, shared.URL())
	s.client.AddHook(refusing(func(cmd redis.Cmder) error {
		if n := len(cmd.Args()); n > 3999 {
			return fmt.Errorf("ERR %d arguments", n)
		}
		return nil
	}))
	var entries [][]byte
	rows := map[string][]byte{}
	for i := range snapshot.MaxJournalEntries / 4 {
		data := fmt.Appendf(nil, "%d:\x00\xff", i)
		entries, rows[fmt.Sprint("1:", i)] = append(entries, data), data
	}

	c := made(t, s, "k/a", 7)
	errs, err := s.Append(ctx, []snapshot.AppendRequest{{Claim: c, First: 1, Entries: entries}})
	if err := errors.Join(append(errs, err)...); err != nil {
		t.Fatal(err)
	}
	loaded, err := s.Load(ctx, []wire.RoomID{c.Room})
	if err != nil || !slices.EqualFunc(loaded[0].Journal.Entries, entries, slices.Equal) {
		t.Errorf("the journal differs: %v", err)
	}

	if err := s.ChangeTable(ctx, "bans", 0, 1, map[string][]byte{"gone": {1}}); err != nil {
		t.Fatal(err)
	}
	rows["gone"] = nil
	if err := s.ChangeTable(ctx, "bans", 1, 1<<52, rows); err != nil {
		t.Fatal(err)
	}
	delete(rows, "gone")
	table, err := s.Table(ctx, "bans", 0)
	if err != nil || table.Revision != 1<<52 || !maps.EqualFunc(table.Rows, rows, slices.Equal) {
		t.Errorf("the table differs: revision %d, %d rows, %v", table.Revision, len(table.Rows), err)
	}
}

// By default Dragonfly refuses scripts that use undeclared keys, which only rooms above 4 KiB would show.
func TestInspectWarnsOfUndeclaredKeys(t *testing.T) {
	s := dialed(t, shared.URL())
	s.client.AddHook(refusing(func(cmd redis.Cmder) error {
		if cmd.Name() == "eval" && cmd.Args()[1] == undeclaredKeyScript {
			return errors.New("ERR script tried accessing undeclared key")
		}
		return nil
	}))
	warnings, err := s.Inspect(wait.Context(t))
	if err != nil || !strings.Contains(strings.Join(warnings, "\n"), "allow-undeclared-keys") {
		t.Errorf("%q, %v", warnings, err)
	}
	if err := dialed(t, shared.URL()).client.Eval(wait.Context(t), undeclaredKeyScript, []string{"k"}).Err(); err != nil {
		t.Errorf("Redis refuses the probe: %v", err)
	}
}
