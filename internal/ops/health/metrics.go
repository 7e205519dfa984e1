package health

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/internal/base/cluster/certs"
)

// This file derives problems from the node's metrics.

const (
	sampleInterval = 3 * time.Second // gathering visits every room and connection
	eventWindow    = 2 * time.Minute // events older than this are ignored
	lagThreshold   = 0.1             // seconds
)

// watchedMetrics lists the metrics that are sampled. It must stay sorted.
var watchedMetrics = []string{
	"limpet_certificate_begins_seconds", "limpet_certificate_expires_seconds", "limpet_checkpoint_call_seconds",
	"limpet_checkpoint_refused_total", "limpet_checkpoint_stored_total", "limpet_checkpoint_unsaved_seconds",
	"limpet_gateway_address_refused_total", "limpet_gateway_auth_failed_total", "limpet_gateway_connections", "limpet_gateway_frames_total",
	"limpet_gateway_joins_total", "limpet_gateway_sessions_waiting", "limpet_host_store_losses_total",
	"limpet_host_store_recoveries_total", "limpet_journal_append_seconds", "limpet_journal_frozen_rooms",
	"limpet_keys_current", "limpet_messages_stalled_seconds", "limpet_pressure_level",
	"limpet_pressure_used_ratio",
	"limpet_room_calls_hanging", "limpet_room_endings_total", "limpet_room_lateness_seconds", "limpet_rooms",
	"limpet_rooms_broken", "limpet_store_originals", "limpet_store_round_trip_seconds", "limpet_store_set_aside_total", "limpet_task_runs_total",
}

// check adds the problems that the node's metrics indicate.
func (m *meter) check(l *Findings, now time.Time) {
	if len(m.past) == 0 || now.Sub(m.past[len(m.past)-1].at) >= sampleInterval {
		if err := m.read(now); err != nil {
			l.Found(Other, err.Error())
			return
		}
	}
	m.checkKeys(l, now)
	m.checkStore(l, now)
	m.checkRooms(l)
	m.checkPlayers(l)
	if m.sum("limpet_pressure_level") > 0 {
		l.Found(ShortOfResources, m.shortage())
	}
}

// shortage names the resource that is running out.
func (m *meter) shortage() string {
	last := m.past[len(m.past)-1]
	memory, files := last.value("limpet_pressure_used_ratio", "memory"), last.value("limpet_pressure_used_ratio", "files")
	if files > memory {
		return fmt.Sprintf("uses %.0f%% of its file descriptors", files*100)
	}
	return fmt.Sprintf("uses %.0f%% of its memory", memory*100)
}

func (m *meter) checkKeys(l *Findings, now time.Time) {
	begins := map[string]float64{}
	m.each("limpet_certificate_begins_seconds", func(of string, at float64) { begins[of] = at })
	m.each("limpet_certificate_expires_seconds", func(of string, at float64) {
		left := time.Unix(int64(at), 0).Sub(now)
		life := time.Duration(at-begins[of]) * time.Second
		switch {
		case left <= 0:
			l.Found(CertificateExpired, fmt.Sprintf("the certificate for %s expired %s ago", of, roughly(-left)))
		case certs.EndsSoon(left, life):
			l.Found(CertificateExpires, fmt.Sprintf("the certificate for %s expires in %s", of, roughly(left)))
		}
	})
	m.each("limpet_keys_current", func(of string, current float64) {
		if current == 0 {
			l.Found(KeysOld, of)
		}
	})
}

// restoredWindow is how long a restore is reported. It outlasts the events of the loss that the restore has ended.
const restoredWindow = 2 * eventWindow

func (m *meter) checkStore(l *Findings, now time.Time) {
	losses, recoveries := m.increase("limpet_host_store_losses_total"), m.increase("limpet_host_store_recoveries_total")
	if now.Sub(l.Restored) < restoredWindow {
		l.Found(StoreRestored, "")
		losses -= m.increase("limpet_host_store_losses_total", "everything") + m.increase("limpet_host_store_losses_total", "old_writes")
	}
	l.Counted(StoreLostData, max(0, losses-recoveries), 0, "")
	l.Counted(StoreRolledBack, recoveries, 0, "")
}

func (m *meter) checkRooms(l *Findings) {
	l.Counted(RoomsBroken, m.sum("limpet_rooms_broken"), 0, "")
	l.Counted(RoomsStuck, m.sum("limpet_room_calls_hanging"), 0, "")
	l.Counted(RoomsFrozen, m.sum("limpet_journal_frozen_rooms"), m.sum("limpet_rooms"), "")
	l.Counted(CheckpointsDamaged, m.increase("limpet_store_set_aside_total"), 0, "")
	l.Counted(OriginalsKept, m.sum("limpet_store_originals"), 0, "")
	l.Counted(CheckpointsRefused, m.increase("limpet_checkpoint_refused_total"), 0, "")
	m.each("limpet_checkpoint_unsaved_seconds", func(kind string, age float64) {
		if age > unsavedThreshold {
			l.Found(RoomsUnsaved, fmt.Sprintf("a room of kind %s, for %.0f s", kind, age))
		}
	})
	m.each("limpet_messages_stalled_seconds", func(kind string, age float64) {
		if age > stalledThreshold {
			l.Found(MessagesStalled, fmt.Sprintf("from a room of kind %s, for %.0f s", kind, age))
		}
	})
	late, all := m.increase("limpet_room_lateness_seconds", slow), m.increase("limpet_room_lateness_seconds")
	if late*100 > all && late >= minEvents && m.recentIncrease("limpet_room_lateness_seconds", slow, 3) > 0 {
		l.Found(RoomsLate, fmt.Sprintf("%d%% of events lagged by more than %g s", late*100/all, lagThreshold))
	}
	if again := m.increase("limpet_task_runs_total", "again"); again >= minEvents && again == m.increase("limpet_task_runs_total") {
		l.Counted(TasksFail, again, again, "")
	}
}

const (
	unsavedThreshold = 30 // seconds
	stalledThreshold = 30 // seconds
	minEvents        = 5  // fewer events do not give a meaningful ratio
)

func (m *meter) checkPlayers(l *Findings) {
	l.Counted(PlayersWithoutRoom, m.sum("limpet_gateway_sessions_waiting"), m.sum("limpet_gateway_connections"), "")
	l.Counted(AddressLimited, m.increase("limpet_gateway_address_refused_total"), 0, "")
	refused, welcome := m.increase("limpet_gateway_auth_failed_total"), m.increase("limpet_gateway_frames_total", "welcome")
	if refused > welcome && refused >= minEvents {
		l.Counted(LoginsRefused, refused, refused+welcome, "")
	}
	failed, all := 0, 0
	for _, result := range []string{"unavailable", "timeout", "kind_unavailable", "room_broken", "busy"} {
		failed += m.increase("limpet_gateway_joins_total", result)
	}
	if all = failed + m.increase("limpet_gateway_joins_total", "ok"); failed*2 > all && failed >= minEvents {
		l.Counted(JoinsFail, failed, all, "")
	}
}

// roughly formats a duration with low precision.
func roughly(d time.Duration) string {
	if d < time.Minute {
		return d.Truncate(time.Second).String()
	}
	if d >= 48*time.Hour {
		return fmt.Sprintf("%d days", int(d.Hours()/24))
	}
	return strings.TrimSuffix(d.Truncate(time.Minute).String(), "0s")
}

// series identifies a metric and its label values, ordered by label name.
type series struct{ name, labels string }

// slow is the pseudo-label for a histogram's observations above lagThreshold.
const slow = "(slow)"

func (s series) has(label string) bool {
	return label == "" || slices.Contains(strings.Split(s.labels, labelEnd), label)
}

const labelEnd = "\x00"

// reading is a sample of the watched metrics. For histograms it holds observation counts.
type reading struct {
	at     time.Time
	values map[series]float64
}

// meter samples the node's own metrics.
type meter struct {
	from prometheus.Gatherer
	past []reading // the samples of eventWindow, oldest first
}

func (m *meter) read(now time.Time) error {
	families, err := m.from.Gather()
	if err != nil {
		return fmt.Errorf("gather metrics: %w", err)
	}
	r := reading{now, map[series]float64{}}
	for _, f := range families {
		if _, is := slices.BinarySearch(watchedMetrics, f.GetName()); !is {
			continue
		}
		for _, metric := range f.GetMetric() {
			if c := metric.GetCounter(); c != nil && c.GetValue() == 0 { // most counters are zero and add nothing
				continue
			}
			var labels []string
			for _, l := range metric.GetLabel() {
				labels = append(labels, l.GetValue())
			}
			s := series{f.GetName(), strings.Join(labels, labelEnd)}
			r.values[s] = metric.GetGauge().GetValue() + metric.GetCounter().GetValue()
			if h := metric.GetHistogram(); h != nil {
				r.values[series{s.name + "_sum", s.labels}] = h.GetSampleSum()
			}
			for _, b := range metric.GetHistogram().GetBucket() {
				if b.GetUpperBound() >= lagThreshold {
					all := metric.GetHistogram().GetSampleCount()
					r.values[s] = float64(b.GetCumulativeCount())
					r.values[series{s.name, s.labels + labelEnd + slow}] = float64(all - b.GetCumulativeCount())
					break
				}
			}
		}
	}
	for len(m.past) > 1 && now.Sub(m.past[1].at) >= eventWindow {
		m.past = m.past[1:]
	}
	m.past = append(m.past, r)
	return nil
}

// each calls f with the labels and the value of each series of a metric.
func (m *meter) each(name string, f func(labels string, value float64)) {
	for s, v := range m.past[len(m.past)-1].values {
		if s.name == name {
			f(s.labels, v)
		}
	}
}

// sum adds up the series of a metric.
func (m *meter) sum(name string) int { return m.past[len(m.past)-1].sum(name, "") }

// increase returns how much a counter rose during eventWindow. If a label value is given, only series with that value
// count.
func (m *meter) increase(name string, label ...string) int {
	one := strings.Join(label, "")
	return m.past[len(m.past)-1].sum(name, one) - m.past[0].sum(name, one)
}

// recentIncrease is like increase, but over the last few intervals between samples.
func (m *meter) recentIncrease(name, label string, intervals int) float64 {
	last := len(m.past) - 1
	return m.past[last].value(name, label) - m.past[max(0, last-intervals)].value(name, label)
}

// recentMean returns the mean of a histogram's recent observations, or 0 if there are none.
func (m *meter) recentMean(name string) float64 {
	return m.recentIncrease(name+"_sum", "", 2) / max(1, m.recentIncrease(name, "", 2))
}

func (r *reading) sum(name, label string) int { return int(r.value(name, label)) }

func (r *reading) value(name, label string) float64 {
	sum := 0.0
	for s, v := range r.values {
		if s.name == name && s.has(label) {
			sum += v
		}
	}
	return sum
}
