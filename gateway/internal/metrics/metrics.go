// Package metrics defines the metrics that the parts of a gateway update.
package metrics

import (
	"fmt"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/internal/base/sys/metric"
	"github.com/limpet-games/limpet/wire"
)

// Set holds the metrics of one gateway. The comment of a vector names its labels.
type Set struct {
	StaticConns    prometheus.Gauge
	StaticRejected prometheus.Counter

	Connections prometheus.Gauge
	Routes      prometheus.Gauge
	Sessions    prometheus.Gauge
	Recovering  prometheus.Gauge
	OutboxBytes prometheus.Gauge
	OutboxMax   prometheus.Gauge
	Throttled   prometheus.Gauge

	Handshakes   *prometheus.CounterVec // result
	Closes       *prometheus.CounterVec // code
	Joins        *prometheus.CounterVec // what, result
	JoinTime     *prometheus.HistogramVec
	InDropped    *prometheus.CounterVec // reason
	OutDropped   *prometheus.CounterVec // reason
	Behind       prometheus.Counter
	HostDrops    *prometheus.CounterVec // reason
	Recoveries   *prometheus.CounterVec // result
	RecoveryTime prometheus.Histogram
	Lists        *prometheus.CounterVec // result
	Watches      prometheus.Gauge
	Pages        prometheus.Counter
	BytesIn      prometheus.Counter
	BytesOut     prometheus.Counter
	AuthFailed   prometheus.Counter
	NewGuests    prometheus.Counter
	Shed         prometheus.Counter
	PerAddress   *prometheus.CounterVec // why
	Addresses    prometheus.Gauge
	SocketWaits  prometheus.Counter
	Reads        prometheus.Counter
	ReadsPaced   prometheus.Counter

	InputsBatched     prometheus.Counter
	AcceptsPaced      prometheus.Counter
	TLSHandshakes     prometheus.Counter
	Lag               prometheus.Histogram
	AcceptRate        prometheus.Gauge
	AdmissionRejected *prometheus.CounterVec // what
	PressureRejected  *prometheus.CounterVec // what

	In, Out [256]prometheus.Counter // frames by type
	Drops   Drops
	Host    HostDrops
	Input   InputDrops
}

// Drops counts frames dropped because a socket was slow or closed, and the writes of the others.
type Drops struct{ Latest, Ephemeral, State, Slow, Closed, Writes prometheus.Counter }

// HostDrops counts dropped messages from hosts.
type HostDrops struct{ Epoch, Link, Handle, Member, Bad prometheus.Counter }

// InputDrops counts inputs that did not reach their room.
type InputDrops struct{ Waiting, Full, Limited prometheus.Counter }

// New creates the metrics, and registers them unless r is nil.
func New(r prometheus.Registerer) *Set {
	m := &Set{}
	var all []prometheus.Collector
	name := func(s string) string { return "limpet_gateway_" + s }
	gauge := func(n, help string) prometheus.Gauge {
		g := prometheus.NewGauge(prometheus.GaugeOpts{Name: name(n), Help: help})
		all = append(all, g)
		return g
	}
	counter := func(n, help string) prometheus.Counter {
		c := prometheus.NewCounter(prometheus.CounterOpts{Name: name(n), Help: help})
		all = append(all, c)
		return c
	}
	vec := func(n, help string, labels ...metric.Label) *prometheus.CounterVec {
		v := metric.Counters(prometheus.CounterOpts{Name: name(n), Help: help}, labels...)
		all = append(all, v)
		return v
	}
	m.Connections = gauge("connections", "Open WebSocket connections.")
	m.StaticConns = gauge("http_connections", "Connections with requests for pages or the game's HTTP routes.")
	m.StaticRejected = counter("http_rejected_total", "Requests rejected because too many such connections were open.")
	m.Routes = gauge("routes", "Rooms with members on this gateway.")
	m.Sessions = gauge("sessions", "Memberships of this gateway's connections.")
	m.Recovering = gauge("routes_finding", "Rooms whose host is being looked up or whose members are being reattached.")
	m.OutboxBytes = gauge("outbox_bytes", "Bytes queued for all sockets.")
	m.OutboxMax = gauge("outbox_most_bytes", "Bytes in the longest socket queue.")
	m.Throttled = gauge("throttled_connections", "Connections whose output is held back because their network cannot carry it.")
	m.Handshakes = vec("handshakes_total", "WebSocket handshakes, by result.", metric.By("result", "ok", "failed", "refused", "full", "http_full"))
	m.Closes = vec("closes_total", "Closed connections, by close code.", metric.By("code", closeLabels()...))
	m.Joins = vec("joins_total", "Joins and resumes, by result.", metric.By("what", "join", "find", "resume"),
		metric.By("result", append(metric.Codes(wire.CodeBadFrame, wire.CodeInputFailed), "ok", "led")...))
	m.InDropped = vec("inputs_dropped_total", "Inputs not forwarded to a host, by reason; clients resend them.", metric.By("reason"))
	m.OutDropped = vec("outbox_dropped_total", "Frames dropped for a slow or closed socket, by reason.", metric.By("reason"))
	m.Behind = counter("behind_total", "Memberships whose output was suspended because the client read too slowly.")
	m.HostDrops = vec("host_messages_dropped_total", "Dropped messages from hosts, by reason.", metric.By("reason"))
	m.Recoveries = vec("finds_total", "Recoveries of rooms that lost their host, by result.",
		metric.By("result", "found", "redialled", "shutdown", "cut_off", "no_room", "ended", "room_closed", "state_lost"))
	m.Lists = vec("lists_total", "Room list requests, by result.",
		metric.By("result", append(metric.Codes(wire.CodeBadFrame, wire.CodeLeft), "ok")...))
	m.Watches = gauge("lobby_watches", "Active watches of room lists.")
	m.Pages = counter("lobby_pages_total", "Pages sent to clients that watch a room list.")
	m.BytesIn = counter("received_bytes_total", "Payload bytes received from clients.")
	m.BytesOut = counter("sent_bytes_total", "Bytes queued for sockets.")
	m.SocketWaits = counter("socket_waits_total", "Waits for a full socket.")
	m.AuthFailed = counter("auth_failed_total", "Failed player authentications.")
	m.NewGuests = counter("new_guests_total", "Guests admitted without a signed token.")
	m.Shed = counter("shed_total", "Clients asked to move to another gateway for rebalancing.")
	m.PerAddress = vec("address_refused_total", "Connections and joins rejected by a per-address limit, by reason.",
		metric.By("why", "connections", "http", "handshakes", "guests", "share", "roomless", "joins", "rooms", "pages"))
	m.Addresses = gauge("addresses", "Client addresses tracked for rate limiting.")
	m.JoinTime = prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: name("join_seconds"),
		Help: "Latency of joins and resumes.", Buckets: prometheus.ExponentialBuckets(0.001, 2.5, 11)}, []string{"what"})
	m.RecoveryTime = prometheus.NewHistogram(prometheus.HistogramOpts{Name: name("find_seconds"),
		Help: "Time from the loss of a room's host until its members are reattached.", Buckets: prometheus.ExponentialBuckets(0.005, 2, 14)})
	m.Lag = prometheus.NewHistogram(prometheus.HistogramOpts{Name: name("lateness_seconds"),
		Help: "Scheduling lag of the gateway, sampled up to 100 times per second.", Buckets: prometheus.ExponentialBuckets(0.0005, 2, 12)})
	m.AcceptRate = gauge("accept_pace", "Current accept rate as a fraction of --accepts; below 1 while the gateway lags.")
	m.AcceptRate.Set(1)
	frames := vec("frames_total", "Client protocol frames, by direction and type.", metric.By("direction"), metric.By("type"))
	writes := counter("socket_writes_total", "Writes to client sockets; one system call may make several.")
	m.AcceptsPaced = counter("accepts_paced_total", "Connections delayed by the accept rate limit.")
	m.TLSHandshakes = counter("tls_handshakes_total", "TLS handshakes that were computed on Linux, also for clients that then gave up.")
	m.AdmissionRejected = vec("admission_refused_total", "Joins and resumes rejected by the admission rate limit.",
		metric.By("what", "join", "find", "resume"))
	m.PressureRejected = vec("pressure_refused_total", "Rooms and handshakes rejected, and connections closed, by load shedding under resource pressure.",
		metric.By("what", "room", "handshake", "connection"))
	m.ReadsPaced = counter("reads_paced_total", "Reads delayed for connections that send too many small segments.")
	m.InputsBatched = counter("inputs_batched_total", "Inputs that waited at the gateway until shortly before their room's tick.")
	m.Reads = counter("socket_reads_total", "Reads from client sockets, including empty ones.")
	m.resolve(frames)
	m.Drops.Writes = writes
	if r != nil {
		r.MustRegister(append(all, m.JoinTime, m.RecoveryTime, m.Lag)...)
	}
	return m
}

// resolve looks up the labels of frequent counters once.
func (m *Set) resolve(frames *prometheus.CounterVec) {
	for i := range m.In {
		m.In[i] = frames.WithLabelValues("in", typeLabel(wire.Type(i), clientTypes))
		m.Out[i] = frames.WithLabelValues("out", typeLabel(wire.Type(i), gatewayTypes))
	}
	m.Drops = Drops{
		Latest: m.OutDropped.WithLabelValues("replaced"), Ephemeral: m.OutDropped.WithLabelValues("ephemeral"),
		State: m.OutDropped.WithLabelValues("state"),
		Slow:  m.OutDropped.WithLabelValues("slow"), Closed: m.OutDropped.WithLabelValues("closed"),
	}
	m.Host = HostDrops{
		Epoch: m.HostDrops.WithLabelValues("epoch"), Link: m.HostDrops.WithLabelValues("link"),
		Handle: m.HostDrops.WithLabelValues("handle"), Member: m.HostDrops.WithLabelValues("member"),
		Bad: m.HostDrops.WithLabelValues("bad"),
	}
	m.Input = InputDrops{
		Waiting: m.InDropped.WithLabelValues("no_host"), Full: m.InDropped.WithLabelValues("link_full"),
		Limited: m.InDropped.WithLabelValues("not_member"),
	}
}

var (
	clientTypes = map[wire.Type]string{
		wire.TypeHello: "hello", wire.TypeJoin: "join", wire.TypeResume: "resume", wire.TypeInput: "input",
		wire.TypeSkip: "skip", wire.TypeLeave: "leave", wire.TypePing: "ping",
		wire.TypeFind: "find", wire.TypeBrowse: "browse", wire.TypeQuit: "quit", wire.TypeRequest: "request",
		wire.TypeTimed: "timed", wire.TypeEcho: "echo", wire.TypeSettings: "settings", wire.TypeAges: "ages",
	}
	gatewayTypes = map[wire.Type]string{
		wire.TypeWelcome: "welcome", wire.TypeJoined: "joined", wire.TypeMessage: "message",
		wire.TypeLatest: "latest", wire.TypeEphemeral: "ephemeral", wire.TypeAck: "ack",
		wire.TypeExpect: "expect", wire.TypeAttached: "attached", wire.TypeWaiting: "waiting",
		wire.TypeFailed: "failed", wire.TypeSkipped: "skipped", wire.TypeStore: "store",
		wire.TypeLeft: "left", wire.TypeError: "error", wire.TypePong: "pong",
		wire.TypeGoAway: "go_away", wire.TypePage: "page",
		wire.TypeState: "state", wire.TypeOwed: "owed", wire.TypeAnswer: "answer", wire.TypeLed: "led", wire.TypeNotice: "notice",
		wire.TypeProbe: "probe", wire.TypeUpdate: "update", wire.TypePaused: "paused", wire.TypeTiming: "timing",
	}
)

func typeLabel(t wire.Type, names map[wire.Type]string) string {
	if s, ok := names[t]; ok {
		return s
	}
	return "other"
}

// CloseLabel returns the label for a close code, or "other" for an unknown code.
func CloseLabel(code uint16) string {
	if s := wire.Code(code).String(); code >= 4000 && s != "unknown" {
		return s
	}
	if code >= 1000 && code <= 1014 {
		return fmt.Sprint(code)
	}
	return "other"
}

// closeLabels returns all possible results of CloseLabel.
func closeLabels() []string {
	all := append(metric.Codes(4000, 5000), "other")
	for code := 1000; code <= 1014; code++ {
		all = append(all, fmt.Sprint(code))
	}
	return all
}
