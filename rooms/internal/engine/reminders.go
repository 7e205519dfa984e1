package engine

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/clock"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine/claimer"
	"github.com/limpet-games/limpet/rooms/internal/engine/lease"
	"github.com/limpet-games/limpet/rooms/internal/engine/reminder"
	"github.com/limpet-games/limpet/rooms/internal/engine/storehealth"
	"github.com/limpet-games/limpet/rooms/internal/engine/tasks"
	"github.com/limpet-games/limpet/rooms/internal/save/batch"
	"github.com/limpet-games/limpet/rooms/internal/save/recentwrites"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

const (
	remindInterval  = reminder.Interval     // between polls for due reminders
	backlogInterval = 20 * time.Millisecond // the same while more are due than may start
	remindAhead     = reminder.Ahead        // a reminder is due this long after its last renewal
	maxReminded     = 256                   // rooms looked up or started concurrently; running their tasks does not count
)

// reminders ensures that tasks run, messages leave and alarms fire even if their room is unloaded or its host crashes, and
// no client requests the room. A reminder is stored before any state that contains them. The room's host renews it while
// the room is live, and any host resumes the room once it is due.
type reminders struct {
	cfg     *Config
	log     zerolog.Logger
	clock   *clock.Clock
	kinds   map[string]*rooms.Kind
	table   *roomTable
	health  *storehealth.Monitor
	starter roomStarter
	claims  *claimer.Claimer

	build         string // of this program
	runner        *tasks.Runner
	store         snapshot.Reminders
	polls, writes *storehealth.Rejections
	writer        *reminder.Writer
	slots         chan struct{} // one for each room that is looked up or started
	background    backgroundRooms
}

func newReminders(cfg *Config, clock *clock.Clock, kinds map[string]*rooms.Kind, table *roomTable, health *storehealth.Monitor,
	rewrites *recentwrites.Scheduler, starter roomStarter, claims *claimer.Claimer) *reminders {
	m := &reminders{
		cfg: cfg, log: cfg.Log, clock: clock, kinds: kinds, table: table, health: health, starter: starter, claims: claims,
		store: cfg.Store, slots: make(chan struct{}, cfg.maxReminded),
	}
	m.polls = storehealth.NewRejections(cfg.Log, "store rejects polls for reminders: alarms of unloaded rooms do not fire")
	m.background.maxRooms, m.background.all, m.background.expiring = cfg.MaxRooms, map[*room]struct{}{}, map[*room]*expiry{}
	m.build = cmp.Or(cfg.build, version.Build())
	m.writes = storehealth.NewRejections(cfg.Log, "store rejects reminders: rooms with new alarms, tasks or messages are not saved")
	m.writer = reminder.NewWriter(reminder.WriterConfig{
		Store: m.store, Now: m.now, Outage: health.Shards, Rewrites: rewrites, Backoff: batch.Backoff, Noted: m.writes.Note,
	})
	m.runner = tasks.NewRunner(tasks.Config{
		Kinds: kinds, Withhold: cfg.WithholdTask, Reminders: m.writer, Context: table.runCtx, Go: table.running.Go,
		Log: cfg.Log, Metrics: cfg.Metrics,
	})
	factory{cfg.Metrics}.add(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "limpet_task_reminders", Help: "Task reminders that this host renews, or retains to rewrite after a store" +
			" rollback.",
	}, func() float64 { return float64(m.writer.Len()) }))
	return m
}

// now returns the time by the cluster's clock.
func (m *reminders) now() time.Time { return m.clock.At(time.Now()) }

// run resumes rooms whose reminders are due, until ctx is done.
func (m *reminders) run(ctx context.Context) error {
	var kinds []*rooms.Kind
	for _, k := range m.kinds {
		if len(k.Tasks) > 0 || k.Durability != rooms.None() { // any room can have messages and alarms
			kinds = append(kinds, k)
		}
	}
	var paused time.Duration // while the store was available, since it was last stable
	for round := 0; len(kinds) > 0 && ctx.Err() == nil; round++ {
		wait := remindInterval
		// After an outage or a rollback, hosts need time to renew or rewrite their reminders and rooms. A store that
		// keeps failing briefly does not extend that pause.
		switch stable := m.health.UnchangedFor(remindAhead); {
		case m.health.UnavailableForAll():
		case !stable && paused <= remindAhead+remindInterval:
			paused += wait
		default:
			if stable {
				paused = 0
			}
			for i := range kinds { // rotate, so that one kind's backlog cannot hold all slots
				if m.takeDue(ctx, kinds[(round+i)%len(kinds)]) { // there may be more
					wait = backlogInterval
					break
				}
			}
		}
		timer.Tick(ctx, wait)
	}
	return nil
}

// hasOtherBuilds reports whether gossip knows a room host with a different build.
func (m *reminders) hasOtherBuilds() bool {
	return m.cfg.Peers != nil && slices.ContainsFunc(m.cfg.Peers(), func(n *directory.Node) bool {
		return len(n.Kinds) > 0 && n.Build != m.build
	})
}

// free returns how many rooms may start in the background now.
func (m *reminders) free() int {
	free := min(cap(m.slots), m.background.space(m.table.load().Rooms)) - len(m.slots)
	return m.cfg.Background.Allowed(time.Now(), free)
}

// StartSoon starts a room in the background, unless too many are starting so.
func (h *Host) StartSoon(id wire.RoomID) { h.reminders.startSoon(id) }

// StartInTurn starts a room in the background as soon as one may. It returns false if none may for a minute.
func (h *Host) StartInTurn(ctx context.Context, id wire.RoomID) bool {
	ok := h.reminders.awaitTurn(ctx)
	if ok {
		h.reminders.startSoon(id)
	}
	return ok
}

// awaitTurn waits for up to a minute until the host has capacity for another background room, and reports whether it has.
func (m *reminders) awaitTurn(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for m.starter.Ready() != nil || m.free() <= 0 {
		if !retry.Sleep(ctx, backlogInterval) {
			return false
		}
	}
	m.cfg.Background.Started(1)
	return true
}

// takeDue resumes the rooms of a kind whose reminders are due. It returns true if they fill all free slots.
func (m *reminders) takeDue(ctx context.Context, k *rooms.Kind) (full bool) {
	if m.starter.Ready() != nil {
		return false
	}
	free := m.free()
	if free <= 0 {
		return true
	}
	call, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	due, err := m.store.TakeDue(call, k.Name, m.now(), m.now().Add(remindAhead), free)
	m.polls.Note(err)
	m.cfg.Background.Started(len(due))
	for _, r := range due {
		if m.health.DownFor(r.Room) { // it becomes due again
			continue
		}
		m.slots <- struct{}{}
		m.table.running.Go(func() {
			over := m.writer.Current(&r) && m.resume(ctx, r) && m.health.Trusts(r.Room)
			<-m.slots
			if over {
				m.runner.Finish(ctx, k, r, slog.New(zerolog.NewSlogHandler(m.log.Hook(tag{room: r.Room}))))
			}
		})
	}
	return len(due) == free
}

// resume starts a reminder's room, or reports that its incarnation has ended. If it does neither, the reminder becomes
// due again.
func (m *reminders) resume(ctx context.Context, rem snapshot.Reminder) (over bool) {
	stored, ok := m.load(ctx, rem)
	if !ok {
		return false
	}
	switch {
	case errors.Is(stored.Err, snapshot.ErrNoRoom):
		return !m.health.Loss.IsLost() // a restore of its shard may bring the room back
	case stored.Claim.Incarnation == 0: // the store returned no result for this room
		return false
	case stored.Closed, stored.Claim.Incarnation != rem.Incarnation:
		return true
	case m.heldByPeer(stored.Holder):
		// The peer may have lost only its store connection and still run the room, which a claim would roll back. Or it
		// may have kept the claim of an unloaded room. The directory finds the room in the first case, and starts it
		// there in the second.
		m.locate(ctx, rem.Room)
		return false
	}
	// A room that has closed since the Load does not count as ended, because its reminder has changed too.
	err := m.start(ctx, rem.Room)
	return err != nil && wire.CodeOf(err).Code == wire.CodeStateLost
}

// locate has the directory find a room, and start it if necessary.
func (m *reminders) locate(ctx context.Context, id wire.RoomID) {
	ctx, cancel := context.WithTimeout(ctx, transferTimeout)
	defer cancel()
	if _, err := m.cfg.Locate(ctx, directory.Request{Room: id, Mode: wire.ModeJoin}); err != nil {
		m.log.Debug().Err(err).Str("room", string(id)).Msg("failed to locate a room with tasks")
	}
}

// load returns the stored record of a reminder's room, or false if it cannot be trusted. A store that does not know the
// incarnation may have just rolled back, so load retries once hosts have had time to notice.
func (m *reminders) load(ctx context.Context, rem snapshot.Reminder) (snapshot.LoadResult, bool) {
	for first := true; ; first = false {
		got, err := m.claims.Load(ctx, rem.Room)
		if err != nil {
			return snapshot.LoadResult{}, false
		}
		if got.Claim.Incarnation >= rem.Incarnation {
			return got, true
		}
		if !first {
			return got, m.health.Trusts(rem.Room)
		}
		retry.Sleep(ctx, m.cfg.LeaseTTL)
	}
}

// heldByPeer reports whether a claim is another host's, and gossip knows that host.
func (m *reminders) heldByPeer(holder snapshot.Holder) bool {
	cfg, node := m.cfg, lease.NodeOf(holder)
	return !lease.IsReleased(holder) && node != cfg.Node && cfg.Peers != nil && cfg.Locate != nil &&
		slices.ContainsFunc(cfg.Peers(), func(n *directory.Node) bool { return n.ID == node })
}

// start starts a room here, and makes it check its reminder.
func (m *reminders) start(ctx context.Context, id wire.RoomID) error {
	live, pending := m.table.lookup(id)
	at, err := m.starter.activate(ctx, id, wire.ModeJoin, 0, nil)
	if errors.As(err, new(*directory.HeldElsewhere)) && m.cfg.Locate != nil && m.hasOtherBuilds() { // this one cannot run it
		m.locate(ctx, id)
	}
	if err != nil {
		m.log.Debug().Err(err).Str("room", string(id)).Msg("failed to start a room with tasks")
		return err
	}
	m.cfg.placed(at)
	if r := m.table.find(id); r != nil {
		if live == nil && pending == nil {
			m.background.add(r)
		}
		r.reminded.MayBeStale()
		r.box.Wake()
	}
	return nil
}

// startSoon starts a room in the background, unless maxReminded rooms are starting already.
func (m *reminders) startSoon(id wire.RoomID) {
	select {
	case m.slots <- struct{}{}:
		m.table.running.Go(func() {
			defer func() { <-m.slots }()
			_ = m.start(m.table.runCtx(), id) // start logs the error, and the next sweep retries
		})
	default:
	}
}

// CheckReminders returns the store's error while it keeps rejecting the writes or polls of reminders, and otherwise nil.
func (h *Host) CheckReminders() error {
	return cmp.Or(h.reminders.writes.Check(), h.reminders.polls.Check())
}
