package history

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/klauspost/compress/s2"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/wire"
)

// Limits of a node's history.
const (
	Keep         = 24 * time.Hour // maximum age of an event
	ClusterBytes = 1 << 20        // about 30,000 cluster events
	PlayersBytes = 8 << 20        // about 200,000 player events
	LagBytes     = 2 << 20        // about 50,000 events, for each of the three lists with measurements
	blockBytes   = 64 << 10
)

// The lists of a Log, in the order in which they are saved.
const (
	clusterList = iota
	playerList
	roomLagList
	connLagList
	roundTripList
	numLists
)

var listNames = [numLists]string{"cluster", "players", "room_lag", "connection_lag", "round_trips"}

// Log is a node's history. It is safe for concurrent use. A nil Log records nothing.
type Log struct {
	// OnAdd, if not nil, is called with each event, even if a limit drops it. Set it before the first Add.
	OnAdd func(Event)

	began    time.Time // when recording began, before any handover
	lists    [numLists]list
	episodes episodes
	changed  atomic.Bool // since a File last saved it

	forgotten forgotten
}

// New returns an empty history, which allocates memory as it grows. metrics may be nil.
func New(metrics prometheus.Registerer) *Log {
	l := &Log{began: time.Now(), lists: [numLists]list{
		{most: ClusterBytes, bursts: map[What]burst{}}, {most: PlayersBytes}, {most: LagBytes}, {most: LagBytes}, {most: LagBytes},
	}}
	for i, name := range listNames {
		if metrics != nil {
			metrics.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "limpet_history_bytes",
				Help:        "Size of this node's event history, by the sort of event.",
				ConstLabels: prometheus.Labels{"about": name}}, l.lists[i].size))
		}
	}
	return l
}

// Add records a copy of an event. It allocates only when it starts a new block.
func (l *Log) Add(e Event) {
	if l == nil {
		return
	}
	if e.Time.IsZero() {
		e.Time = time.Now()
	}
	if l.OnAdd != nil {
		l.OnAdd(e)
	}
	l.keep(&e)
}

func (l *Log) keep(e *Event) {
	if list := e.list(); list == clusterList || !l.forgotten.has(e.User) {
		l.lists[list].add(e)
		l.changed.Store(true)
	}
}

// list stores encoded events in blocks, which the garbage collector does not need to scan. Full blocks are compressed
// to about a third of their size.
type list struct {
	most int // maximum bytes

	mu     sync.Mutex
	last   block          // not full and not compressed
	full   []block        // oldest first
	packed int            // bytes in full
	gone   int            // number of dropped blocks
	lost   int64          // time of the newest event that was dropped before it expired
	bursts map[What]burst // nil except for cluster events
}

// A bad build can break thousands of rooms per second, so each type of event is rate limited. The next event that is
// kept reports how many were dropped.
const (
	maxBurst    = 50
	burstPeriod = 10 * time.Second
)

type burst struct {
	since       time.Time // not taken from the events, because the wall clock may be set back
	kept, after int       // events kept and dropped in this period
}

// admitsLocked reports whether an event is kept.
func (l *list) admitsLocked(e *Event) bool {
	if l.bursts == nil {
		return true
	}
	b := l.bursts[e.What]
	if time.Since(b.since) >= burstPeriod {
		if b.after > 0 {
			e.Text = fmt.Sprintf("%s (and %d similar earlier events)", wire.Clip(e.Text, maxField-40), b.after)
		}
		b = burst{since: time.Now()}
	}
	keep := b.kept < maxBurst
	if keep {
		b.kept++
	} else {
		b.after++
	}
	l.bursts[e.What] = b
	return keep
}

type block struct {
	events []byte // see appendEvent; compressed if the block is full
	newest int64  // when its last event ended
}

func (l *list) add(e *Event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.admitsLocked(e) {
		l.lost = max(l.lost, e.Time.UnixMicro())
		return
	}
	now, size := e.End().UnixMicro(), sizeOf(e)
	if len(l.last.events)+size > blockBytes {
		l.packLocked()
		l.dropLocked(now - Keep.Microseconds())
	}
	if l.last.events == nil {
		l.last.events = make([]byte, 0, blockBytes)
	}
	l.last.events, l.last.newest = appendEvent(l.last.events, e, size), max(l.last.newest, now)
}

// packLocked compresses the last block and starts a new one.
func (l *list) packLocked() {
	events := bytes.Clone(s2.Encode(nil, l.last.events)) //nolint:staticcheck // saved histories are in this format
	l.full = append(l.full, block{events, l.last.newest})
	l.packed += len(events)
	l.last = block{events: l.last.events[:0]}
}

// dropLocked drops expired blocks, and the oldest blocks while the list is over its limit.
func (l *list) dropLocked(old int64) {
	n := 0
	for ; n < len(l.full) && (l.full[n].newest < old || l.packed+blockBytes > l.most); n++ {
		if b := &l.full[n]; b.newest >= old {
			l.lost = max(l.lost, b.newest)
		}
		l.packed -= len(l.full[n].events)
	}
	l.full = slices.Delete(l.full, 0, n)
	l.gone += n
}

func (l *list) size() float64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return float64(l.packed + len(l.last.events))
}

// maxField is the maximum length of an event's string field, whose length prefix is one byte.
const maxField = 255

// fields returns an event's strings in encoding order.
func (e *Event) fields() [7]string {
	return [...]string{string(e.What), e.Node, e.Room, e.User, e.Conn, e.Operator, e.Text}
}

const (
	fixedBytes    = 2 + 8 + 8
	measuredBytes = 1 + 4 + 4 + 4
)

func (e *Event) measured() bool { return e.What == Lag || e.What == RoundTrip }

func sizeOf(e *Event) int {
	size := fixedBytes
	if e.measured() {
		size += measuredBytes
	}
	for _, s := range e.fields() {
		size += 1 + len(wire.Clip(s, maxField))
	}
	return size
}

// appendEvent encodes an event as u16 size | u64 time in µs | u64 member | str8 for each of its fields. An event
// with measurements continues: u8 cause | u32 length, worst and round trip in 0.1 ms.
func appendEvent(b []byte, e *Event, size int) []byte {
	b = binary.BigEndian.AppendUint16(b, uint16(size))
	b = binary.BigEndian.AppendUint64(b, uint64(e.Time.UnixMicro()))
	b = binary.BigEndian.AppendUint64(b, e.Member)
	for _, s := range e.fields() {
		s = wire.Clip(s, maxField)
		b = append(append(b, byte(len(s))), s...)
	}
	if e.measured() {
		b = append(b, byte(slices.Index(causes, e.Cause)))
		for _, ms := range [...]float64{e.Seconds * 1000, e.WorstMS, e.RTTMS} {
			b = binary.BigEndian.AppendUint32(b, uint32(min(math.Round(ms*10), math.MaxUint32)))
		}
	}
	return b
}
