//go:build integration

package redisstore

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/shard"
	"github.com/limpet-games/limpet/snapshot/storetest"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

func TestShards(t *testing.T) {
	url, nodes := startCluster(t)
	t.Run("spread reminders", func(t *testing.T) { testSpreadReminders(t, url) })
	t.Run("both layouts", func(t *testing.T) { testBothLayouts(t, url) })
	t.Run("crossing moves", func(t *testing.T) { testCrossingMoves(t, dialed(t, url)) })
	t.Run("suspension", func(t *testing.T) { testSuspension(t, dialed(t, url), nodes) })
	if !testing.Short() {
		storetest.Run(t, func(t *testing.T) snapshot.Store { return dial(t, url) })
	}
	t.Run("rollback after a move", func(t *testing.T) { testRollbackAfterMove(t, dialed(t, url)) })
	t.Run("slow shard", func(t *testing.T) { testSlowShard(t, dialed(t, url), nodes[1].Addr) })
	t.Run("silent shard", func(t *testing.T) { testSilentShard(t, dialed(t, url), nodes) })
	t.Run("rollback after resharding", func(t *testing.T) { testRollbackAfterResharding(t, dialed(t, url), nodes) })
}

func testSpreadReminders(t *testing.T, url string) {
	s, ctx, now := dialed(t, url), wait.Context(t), time.Now()
	var all []snapshot.Reminder
	for i := range 600 {
		all = append(all, snapshot.Reminder{Room: wire.Room("k", fmt.Sprint(i)), Incarnation: 1, Version: 1<<42 + 1,
			At: now.Add(time.Duration(i) * time.Second), Data: fmt.Append(nil, i)})
	}
	noError(t, s.Remind(ctx, all))
	perShard := make([]int64, 4)
	for _, tag := range s.reminders.tags {
		perShard[s.topology.slots.Load().shardOf(tag)] += s.client.ZCard(ctx, bucketKeys(tag, "k")[0]).Val()
	}
	if min(perShard[1], perShard[2], perShard[3]) < 150 {
		t.Errorf("the shards have %v reminders", perShard[1:])
	}
	wantTaken := func(got, want []snapshot.Reminder) {
		t.Helper()
		if len(got) != len(want) {
			t.Fatalf("took %d reminders, want %d", len(got), len(want))
		}
		for i, r := range got {
			if r.Room != want[i].Room || r.Version != want[i].Version || string(r.Data) != string(want[i].Data) {
				t.Fatalf("took %+v, want %+v", r, want[i])
			}
		}
	}
	due, err := s.TakeDue(ctx, "k", now.Add(time.Hour), now.Add(2*time.Hour), 100)
	noError(t, err)
	wantTaken(due, all[:100])
}

// Hosts that disagree on the layout have written the same reminder. Each of them takes the same, and only once.
func testBothLayouts(t *testing.T, url string) {
	released := dialed(t, url) // as 0.13.0 is by default
	released.reminders, released.otherReminders = released.otherReminders, released.reminders
	stores := []*Store{released, dialed(t, url)}
	ctx, now, kinds := wait.Context(t), time.Now(), 0
	later, tasks := now.Add(time.Hour), []byte("tasks")
	type rem = snapshot.Reminder
	for name, tc := range map[string]struct {
		writes [2]rem
		want   string
	}{
		"in one layout":            {[2]rem{{}, {At: now, Version: 3, Data: tasks}}, "3=tasks"},
		"closed by the other":      {[2]rem{{At: now, Version: 2}, {At: now, Version: 3, Data: tasks}}, "3=tasks"},
		"close undone":             {[2]rem{{At: now, Version: 3, Data: tasks}, {At: later, Version: 4}}, ""},
		"tasks done by the other":  {[2]rem{{At: now, Version: 3, Data: tasks}, {Version: 4}}, ""},
		"move interrupted":         {[2]rem{{At: now, Version: 3, Data: tasks}, {At: now, Version: 3, Data: tasks}}, "3=tasks"},
		"versions expired":         {[2]rem{{At: later}, {At: now}}, "0="},
		"only the newer expired":   {[2]rem{{Version: 2}, {At: now}}, "0= 2="},
		"tasks outlived a version": {[2]rem{{At: now}, {At: now, Data: tasks}}, "0=tasks"},
	} {
		for variant := range 4 {
			kinds++
			kind, writer, taker := fmt.Sprint("k", kinds), variant%2, variant/2
			for i, r := range tc.writes {
				r.Room, r.Incarnation = wire.Room(kind, "a"), 1
				noError(t, stores[(writer+i)%2].Remind(ctx, []rem{r}))
			}
			got := ""
			for i := range stores {
				due, err := stores[(taker+i)%2].TakeDue(ctx, kind, now, now.Add(time.Minute), 9)
				noError(t, err)
				for _, r := range due {
					got += fmt.Sprintf("%d=%s", r.Version, r.Data)
				}
			}
			if one, other, two := strings.Cut(tc.want, " "); got != one && (!two || got != other) {
				t.Errorf("%s, variant %d: took %q, want %q", name, variant, got, tc.want)
			}
		}
	}
}

// Two hosts move a reminder in opposite directions. Both have merged it before either drops its source.
func testCrossingMoves(t *testing.T, s *Store) {
	ctx, now := wait.Context(t), time.Now()
	for kind, data := range map[string][]byte{"alarm": nil, "closed": []byte("tasks")} {
		rs := []snapshot.Reminder{{Room: wire.Room(kind, "a"), Incarnation: 1, Version: 3, At: now, Data: data}}
		for _, step := range []*redis.Script{remindScript, mergeReminderScript, dropReminderScript} {
			for _, layout := range []reminderLayout{s.reminders, s.otherReminders} {
				_, err := s.writeReminders(ctx, step, layout, rs)
				noError(t, err)
			}
		}
		due, err := s.TakeDue(ctx, kind, now, now.Add(time.Minute), 9)
		if err != nil || len(due) != 1 || string(due[0].Data) != string(data) {
			t.Errorf("%s: took %+v, %v", kind, due, err)
		}
	}
}

func testSuspension(t *testing.T, s *Store, nodes []*storetest.Redis) {
	ctx, claim := wait.Context(t), made(t, s, "k/suspended", 7)
	noError(t, s.TakeLease(ctx, "slow#1/1", time.Hour))
	all := &suspension{nodes: map[string]*suspect{}, until: time.Now().Add(time.Hour)}
	for _, node := range nodes {
		all.nodes[node.Addr] = &suspect{err: errShardDown}
	}
	s.topology.suspended.Store(all)
	defer s.topology.suspend(ctx, nil)
	noError(t, s.RenewLease(ctx, "slow#1/1", time.Hour))
	if got, err := s.Load(ctx, []wire.RoomID{claim.Room}); !errors.Is(err, errShardDown) {
		t.Errorf("a load that has read nothing returned %+v, %v", got, err)
	}
	errs, err := s.Save(ctx, []snapshot.SaveRequest{{Claim: claim, Seq: 1, Data: []byte("state")}})
	if err != nil || !errors.Is(errs[0], snapshot.ErrUnknown) {
		t.Errorf("a save returned %v, %v, want an error for its room only", errs, err)
	}
}

func testRollbackAfterMove(t *testing.T, s *Store) {
	ctx, now := wait.Context(t), time.Now()
	r := snapshot.Reminder{Room: "k/moved", Incarnation: 1, Version: 3, At: now, Data: []byte("tasks")}
	_, err := s.writeReminders(ctx, remindScript, s.otherReminders, []snapshot.Reminder{r})
	noError(t, err)
	n := uint64(0)
	wantDue := func(when string, want int) {
		t.Helper()
		n++
		_, err := s.Beat(ctx, "n#1", n)
		noError(t, err)
		if due, err := s.TakeDue(ctx, "k", now, now.Add(time.Minute), 9); err != nil || len(due) != want {
			t.Fatalf("%s: took %+v, %v, want %d", when, due, err, want)
		}
	}
	wantDue("at first", 1)
	node, err := s.topology.client.MasterForKey(ctx, s.reminders.tagOf(r.Room))
	noError(t, err)
	for range 2 {
		noError(t, node.FlushAll(ctx).Err())
		wantDue("after a rollback", 1)
	}
	wantDue("without a rollback", 0)
	s.moved.expire(time.Now().Add(2 * movesKept))
	if len(s.moved.moves) != 0 {
		t.Errorf("still kept: %+v", s.moved.moves)
	}
}

// lateBeats makes a node too slow for heartbeats, but not for calls that wait longer.
type lateBeats struct{ nodeHook }

func (lateBeats) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) error {
		if !strings.Contains(cmds[0].String(), ":beat:") {
			return next(ctx, cmds)
		}
		for _, cmd := range cmds {
			cmd.SetErr(context.DeadlineExceeded)
		}
		return context.DeadlineExceeded
	}
}

func testSlowShard(t *testing.T, s *Store, addr string) {
	var saves []snapshot.SaveRequest
	for i := range 30 {
		saves = append(saves, snapshot.SaveRequest{Claim: made(t, s, wire.Room("k", fmt.Sprint(i)), 7), Seq: 1, Data: big})
	}
	ctx, n := wait.Context(t), uint64(1)
	_, err := s.Beat(ctx, "n#1", n)
	noError(t, err)
	noError(t, s.topology.client.ForEachMaster(ctx, func(_ context.Context, node *redis.Client) error {
		if node.Options().Addr == addr {
			node.AddHook(lateBeats{nodeHook{s.topology, addr}})
		}
		return nil
	}))
	wait.For(t, "the slow shard's rooms to be saved", func() error {
		n++
		_, err := s.Beat(ctx, "n#1", n)
		outage, _ := errors.AsType[*shard.Outage](err)
		if n <= suspendAfter || outage == nil {
			return fmt.Errorf("heartbeat %d: %w", n, err)
		}
		for _, save := range saves {
			if outage.HasReminder(save.Claim.Room) {
				return errors.New("hosts hold back reminders, and so the saves that need them")
			}
		}
		errs, err := s.Save(ctx, saves)
		return errors.Join(append(errs, err)...)
	})
}

func testSilentShard(t *testing.T, s *Store, nodes []*storetest.Redis) {
	var saves []snapshot.SaveRequest
	for i := range 30 {
		saves = append(saves, snapshot.SaveRequest{Claim: made(t, s, wire.Room("k", fmt.Sprint(i)), 7), Seq: 1, Data: big})
	}
	n := uint64(1)
	first, err := s.Beat(wait.Context(t), "n#1", n)
	noError(t, err)
	noError(t, nodes[1].Pause())
	wait.For(t, "the other shards to work without the silent one", func() error {
		n++
		ctx, cancel := context.WithTimeout(t.Context(), time.Duration(n)*20*time.Millisecond)
		defer cancel()
		_, err := s.Beat(ctx, "n#1", n)
		outage, _ := errors.AsType[*shard.Outage](err)
		if n <= suspendAfter || outage == nil || outage.Shards != nodes[1].Addr {
			return fmt.Errorf("heartbeat %d: %w", n, err)
		}
		if got := outage.Beat; got.Mark != first.Mark || got.Server != first.Server {
			t.Errorf("the store went from %+v to %+v", first, got)
		}
		ctx, cancel = context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		errs, err := s.Save(ctx, saves)
		for i, e := range errs {
			if room := saves[i].Claim.Room; (e != nil) != outage.HasRoom(room) {
				return fmt.Errorf("save %s: %w", room, e)
			}
		}
		return errors.Join(err, ctx.Err())
	})
	noError(t, nodes[1].Resume())
	if got, err := s.Beat(wait.Context(t), "n#1", n+1); err != nil || got.Last != n || got.Server != first.Server {
		t.Errorf("the shard has lost nothing, but heartbeat %d returned %+v, %v", n+1, got, err)
	}
	errs, err := s.Save(wait.Context(t), saves)
	noError(t, errors.Join(append(errs, err)...))
}

// A shard gives away all slots with a part of the store ID, and so becomes like the 17th of a large Cluster.
func testRollbackAfterResharding(t *testing.T, s *Store, nodes []*storetest.Redis) {
	ctx, n := wait.Context(t), uint64(0)
	beat := func() snapshot.Beat {
		n++
		got, err := s.Beat(ctx, "n#1", n)
		noError(t, err)
		return got
	}
	first := beat()
	for _, tag := range clusterTags(s.cfg.Prefix) {
		if keySlot(tag) < slots/len(nodes) {
			startMoving(t, nodes, tag).finish()
		}
	}
	node := redis.NewClient(&redis.Options{Addr: nodes[0].Addr, ReadTimeout: ioTimeout})
	t.Cleanup(func() { _ = node.Close() })
	wait.For(t, "a heartbeat on the shard", func() error {
		if got := beat(); got.Last != n-1 || got.Mark != first.Mark {
			t.Fatalf("resharding looks like a loss: heartbeat %d returned %+v", n, got)
		}
		if len(node.Keys(ctx, "{"+s.cfg.Prefix+":*:beat:n#1").Val()) == 0 {
			return errors.New("it has none")
		}
		return nil
	})
	noError(t, node.FlushAll(ctx).Err())
	if got := beat(); got.Last >= n-1 {
		t.Errorf("the loss went unnoticed: heartbeat %d returned %+v", n, got)
	}
	if got := beat(); got.Last != n-1 {
		t.Errorf("the loss is reported again: heartbeat %d returned %+v", n, got)
	}
}
