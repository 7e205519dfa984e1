package engine

import (
	"errors"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/callstats"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/sys/metric"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/rooms/internal/engine/exchange"
	"github.com/limpet-games/limpet/rooms/internal/engine/meter"
	"github.com/limpet-games/limpet/rooms/internal/engine/migration"
	"github.com/limpet-games/limpet/rooms/internal/engine/watchdog"
	"github.com/limpet-games/limpet/wire"
)

type metrics struct {
	kinds map[string]*kindMetrics
	calls callstats.Stats

	in          [math.MaxUint8 + 1]prometheus.Counter // by peer.Kind; set for gatewayMessages
	inBytes     prometheus.Counter
	out         prometheus.Counter
	outBytes    prometheus.Counter
	outputs     prometheus.Counter
	strays      prometheus.Counter
	lateBatches prometheus.Counter
	broken      prometheus.Counter
	congested   prometheus.Counter
	refused     *prometheus.CounterVec
	activations *prometheus.CounterVec
	seats       *prometheus.CounterVec // result
	superseded  prometheus.Counter

	aside     *prometheus.CounterVec
	moves     *prometheus.CounterVec
	moveSteps map[string]prometheus.Observer // by moveSteps; static
	arrived   *prometheus.CounterVec
	adopted   *prometheus.CounterVec
	// restartLosses counts the rooms that lost state in a handover.
	restartLosses *prometheus.CounterVec
}

// kindMetrics are the metrics of one kind. A room looks them up once.
type kindMetrics struct {
	events    [eventKinds]prometheus.Counter
	payload   prometheus.Counter
	drops     prometheus.Counter
	batch     prometheus.Observer
	stuck     prometheus.Counter
	meter     meter.Metrics
	diverged  prometheus.Counter
	endings   *prometheus.CounterVec
	movePause prometheus.Observer
	moveBytes prometheus.Observer
	messages  exchange.Counters
	cost      kindCost
	handlers  *watchdog.Handlers
	aliases   game.AliasWatch
}

// newMetrics creates the host's metrics and registers them, unless reg is nil.
func newMetrics(reg prometheus.Registerer, kinds map[string]*rooms.Kind) *metrics {
	f := factory{reg}
	refusals := slices.Clip(metric.Codes(wire.CodeNone, wire.CodeLeft))
	m := &metrics{
		kinds:       map[string]*kindMetrics{},
		inBytes:     f.counter("limpet_host_received_bytes_total", "Bytes received from gateways."),
		out:         f.counter("limpet_host_sent_total", "Messages sent to gateways."),
		outBytes:    f.counter("limpet_host_sent_bytes_total", "Bytes sent to gateways."),
		outputs:     f.counter("limpet_host_outputs_total", "Room messages sent, counted once per gateway with recipients."),
		lateBatches: f.counter("limpet_host_late_batches_total", "Batches of inputs that arrived over 2 ms late. If many do, gateways stop batching."),
		strays:      f.counter("limpet_host_strays_total", "Gateway messages for rooms that are not on this host."),
		broken:      f.counter("limpet_host_links_broken_total", "Links closed because room output could not be sent."),
		congested: f.counter("limpet_host_links_congested_total", "Times a full state or an attach was deferred by "+
			"backpressure on a gateway link."),
		refused: f.counters("limpet_host_attaches_refused_total", "Attaches rejected before reaching a room, by code.", metric.By("code", refusals...)),
		activations: f.counters("limpet_host_activations_total", "Room activation requests, by result.",
			metric.By("result", append(refusals, "live", "held_elsewhere")...)),
		seats: f.counters("limpet_host_reservations_total", "Seat reservations requested by matchmaking, by result.",
			metric.By("result", append(refusals, "ok")...)),
		superseded: f.counter("limpet_host_superseded_total",
			"Room instances stopped because the directory knew one with a higher epoch."),
		aside: f.counters("limpet_store_set_aside_total",
			"Damaged checkpoints and journals set aside in favor of earlier state when a room started.",
			metric.By("what", "checkpoint", "journal")),
		moves: f.counters("limpet_host_moves_total", "Outgoing room migrations, by result and cause.",
			metric.By("result", "moved", "not_ready", "failed"), metric.By("cause", migration.Command, migration.Drain, migration.Rebalance)),
		adopted: f.counters("limpet_host_adopted_total",
			"Rooms that the previous process left in shared memory, by adoption result.",
			metric.By("result", adoptedShared, adoptedStored, adoptedElse, adoptedRefused, adoptedUnknown, adoptedUnusable)),
		restartLosses: f.counters("limpet_host_restart_losses_total",
			"Rooms rolled back or ended by a handover.", metric.By("loss", lossRewound, lossOver)),
		arrived: f.counters("limpet_host_arrivals_total", "Incoming room migrations, by result.",
			metric.By("result", "begun", "found", "forgotten", "broken_off", "not_handed_off", "start_failed", "lease_lost", "no_answer", "shutdown")),
	}
	in := f.counters("limpet_host_received_total", "Messages received from gateways, by type.", metric.By("type"))
	for k, name := range gatewayMessages {
		m.in[k] = in.WithLabelValues(name)
	}
	m.moveSteps = map[string]prometheus.Observer{}
	steps := f.labelled("limpet_host_move_step_seconds", "Duration of each migration step, during which the room is paused.",
		prometheus.ExponentialBuckets(0.0001, 2, 16), "step")
	for _, name := range []string{stepPack, stepSend, stepHandOff, stepBegin} {
		m.moveSteps[name] = steps.WithLabelValues(name)
	}
	m.addKinds(f, kinds)
	f.add(&m.calls)
	return m
}

func (m *metrics) addKinds(f factory, kinds map[string]*rooms.Kind) {
	kind := metric.By("kind", slices.Collect(maps.Keys(kinds))...)
	events := f.counters("limpet_room_events_total", "Events handled by rooms, by kind and type.", kind, metric.By("type"))
	payload := f.counters("limpet_room_input_bytes_total", "Input bytes handled by rooms.", kind)
	drops := f.counters("limpet_room_inputs_dropped_total", "Resend requests caused by a full mailbox.", kind)
	batch := f.histogram("limpet_room_batch_events", "Events per batch taken from a mailbox.",
		prometheus.ExponentialBuckets(1, 4, 8))
	late := f.histogram("limpet_room_lateness_seconds", "Lag of room timers for ticks, acks and checkpoints.",
		prometheus.ExponentialBuckets(0.0001, 2, 16))
	stuck := f.counters("limpet_room_stuck_total", "Calls of room code that lasted longer than a second.", kind)
	ticks := f.counters("limpet_room_ticks_total", "Ticks run.", kind)
	skipped := f.counters("limpet_room_ticks_skipped_total", "Ticks skipped because rooms were lagging.", kind)
	states := f.counters("limpet_room_states_total", "Shared state frames sent over links.", kind)
	stateBytes := f.counters("limpet_room_state_bytes_total", "Bytes of shared state frames sent over links.", kind)
	leftOut := f.counters("limpet_room_states_left_out_total", "Shared states or values not sent because they could not"+
		" be encoded, lacked a mark, or room code panicked.", kind)
	endings := f.counters("limpet_room_endings_total", "Room instances ended, by kind and reason. A panic that a room"+
		" without durability survives also counts as failed.", kind,
		metric.By("reason", "failed", "reclaimed", "closed", "idle", "shutdown", "moved", "restart", "fenced"))
	diverged := f.counters("limpet_journal_diverged_total", "Journal replays that diverged from the original run.",
		kind)
	pause := f.histogram("limpet_room_move_pause_seconds",
		"Room pause per migration attempt, successful or not.",
		prometheus.ExponentialBuckets(0.0005, 2, 14))
	moveSize := f.histogram("limpet_room_move_size_bytes", "Bytes transferred per migration.",
		prometheus.ExponentialBuckets(256, 4, 11))
	messages := newMessageCounters(f, kinds)
	for name := range kinds {
		k := &kindMetrics{
			movePause: pause.WithLabelValues(name), moveBytes: moveSize.WithLabelValues(name), messages: messages(name),
			payload: payload.WithLabelValues(name), drops: drops.WithLabelValues(name),
			batch: batch.WithLabelValues(name),
			stuck: stuck.WithLabelValues(name),
			meter: meter.Metrics{
				Ticks: ticks.WithLabelValues(name), Skipped: skipped.WithLabelValues(name), Lateness: late.WithLabelValues(name),
				States: states.WithLabelValues(name), StateBytes: stateBytes.WithLabelValues(name), StatesLeftOut: leftOut.WithLabelValues(name),
			},
			diverged: diverged.WithLabelValues(name),
			handlers: watchdog.NewHandlers(&m.calls, kinds[name]),
			endings:  endings.MustCurryWith(prometheus.Labels{"kind": name}),
		}
		for i, t := range eventNames {
			k.events[i] = events.WithLabelValues(name, t)
		}
		m.kinds[name] = k
	}
}

func (m *metrics) received(kind peer.Kind, bytes int) {
	m.in[kind].Inc()
	m.inBytes.Add(float64(bytes))
}

func (m *metrics) sent(messages, outputs, bytes int) {
	m.out.Add(float64(messages))
	m.outputs.Add(float64(outputs))
	m.outBytes.Add(float64(bytes))
}

// moved counts a migration attempt.
func (m *metrics) moved(err error, cause string) {
	result := "moved"
	switch {
	case errors.Is(err, migration.ErrNotReady):
		result = "not_ready"
	case err != nil:
		result = "failed"
	}
	m.moves.WithLabelValues(result, cause).Inc()
}

// activated counts a result of Activate.
func (m *metrics) activated(err error) {
	var held *directory.HeldElsewhere
	result := "live"
	switch {
	case errors.As(err, &held):
		result = "held_elsewhere"
	case err != nil:
		result = wire.CodeOf(err).Code.String()
	}
	m.activations.WithLabelValues(result).Inc()
}

// took counts a batch of events and empties counts.
func (k *kindMetrics) took(counts *[eventKinds]int32, bytes, lost int) {
	n := 0
	for i, c := range counts {
		if c > 0 {
			k.events[i].Add(float64(c))
			n += int(c)
		}
	}
	if n > 0 {
		k.batch.Observe(float64(n))
		k.payload.Add(float64(bytes))
	}
	if lost > 0 {
		k.drops.Add(float64(lost))
	}
	clear(counts[:])
}

// ended counts the end of an instance.
func (k *kindMetrics) ended(why error) {
	k.endings.WithLabelValues(endReason(why)).Inc()
}

// liveCollector counts the rooms when the metrics are read.
type liveCollector struct {
	kinds    map[string]*rooms.Kind
	table    *roomTable
	stuck    *watchdog.Stuck
	draining func() bool
}

var (
	descRooms   = prometheus.NewDesc("limpet_rooms", "Live rooms, by kind.", []string{"kind"}, nil)
	descMembers = prometheus.NewDesc("limpet_members", "Members of live rooms, by kind.",
		[]string{"kind"}, nil)
	descConnected = prometheus.NewDesc("limpet_members_connected", "Connected members, by kind.",
		[]string{"kind"}, nil)
	descSpectators = prometheus.NewDesc("limpet_spectators", "Connected spectators, by kind.", []string{"kind"}, nil)
	descUnsaved    = prometheus.NewDesc("limpet_checkpoint_unsaved_seconds",
		"Age of the oldest unsaved change in any room, by kind.", []string{"kind"}, nil)
	descHanging = prometheus.NewDesc("limpet_room_calls_hanging",
		"Calls of room code that still hang after their rooms were abandoned.", nil, nil)
	descDraining = prometheus.NewDesc("limpet_host_draining",
		"1 from the start of a drain until the host accepts rooms again, otherwise 0.", nil, nil)
	descTasks   = prometheus.NewDesc("limpet_tasks_waiting", "Tasks of live rooms awaiting a result, by kind.", []string{"kind"}, nil)
	descWaiting = prometheus.NewDesc("limpet_room_mailbox_events", "Events queued in room mailboxes, by kind.",
		[]string{"kind"}, nil)
)

// Describe implements prometheus.Collector.
func (c *liveCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{descRooms, descMembers, descConnected, descSpectators, descUnsaved, descWaiting, descTasks, descHanging, descDraining} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (c *liveCollector) Collect(ch chan<- prometheus.Metric) {
	type sums struct{ rooms, members, connected, spectators, unsaved, waiting, tasks float64 }
	by := map[string]*sums{}
	for name := range c.kinds {
		by[name] = &sums{}
	}
	ch <- prometheus.MustNewConstMetric(descHanging, prometheus.GaugeValue, float64(c.stuck.Count()))
	draining := 0.0
	if c.draining() {
		draining = 1
	}
	ch <- prometheus.MustNewConstMetric(descDraining, prometheus.GaugeValue, draining)
	now := time.Now()
	var i Status
	for _, r := range c.table.all() {
		Instance{r}.Read(now, &i)
		s := by[r.kind.Name]
		s.rooms++
		s.members += float64(i.Members)
		s.connected += float64(i.Connected)
		s.spectators += float64(i.Spectators)
		s.unsaved = max(s.unsaved, i.Unsaved.Seconds())
		s.waiting += float64(r.box.Len())
		s.tasks += float64(i.Tasks)
	}
	for name, s := range by {
		for d, v := range map[*prometheus.Desc]float64{descRooms: s.rooms, descMembers: s.members,
			descConnected: s.connected, descSpectators: s.spectators, descUnsaved: s.unsaved, descWaiting: s.waiting, descTasks: s.tasks} {
			ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, name)
		}
	}
}

// factory creates collectors and registers them, unless reg is nil.
type factory struct{ reg prometheus.Registerer }

func (f factory) add(c prometheus.Collector) {
	if f.reg != nil {
		f.reg.MustRegister(c)
	}
}

func (f factory) counter(name, help string) prometheus.Counter {
	c := prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
	f.add(c)
	return c
}

func (f factory) counters(name, help string, labels ...metric.Label) *prometheus.CounterVec {
	c := metric.Counters(prometheus.CounterOpts{Name: name, Help: help}, labels...)
	f.add(c)
	return c
}

func (f factory) histogram(name, help string, buckets []float64) *prometheus.HistogramVec {
	return f.labelled(name, help, buckets, "kind")
}

func (f factory) labelled(name, help string, buckets []float64, label string) *prometheus.HistogramVec {
	h := prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: name, Help: help, Buckets: buckets}, []string{label})
	f.add(h)
	return h
}

// repaired counts what was set aside: a checkpoint, or a journal from an entry on.
func (m *metrics) repaired(entry uint64) {
	what := "checkpoint"
	if entry > 0 {
		what = "journal"
	}
	m.aside.WithLabelValues(what).Inc()
}

func (m *metrics) reserved(err error) {
	result := "ok"
	if err != nil {
		result = wire.CodeOf(err).Code.String()
	}
	m.seats.WithLabelValues(result).Inc()
}
