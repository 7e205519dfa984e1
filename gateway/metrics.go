package gateway

import (
	"fmt"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/internal/sys/metric"
	"github.com/limpet-games/limpet/wire"
)

type metrics struct {
	staticConns    prometheus.Gauge
	staticRejected prometheus.Counter

	connections prometheus.Gauge
	routes      prometheus.Gauge
	sessions    prometheus.Gauge
	recovering  prometheus.Gauge
	outboxBytes prometheus.Gauge
	outboxMax   prometheus.Gauge
	throttled   prometheus.Gauge

	handshakes   *prometheus.CounterVec // result
	closes       *prometheus.CounterVec // code
	joins        *prometheus.CounterVec // what, result
	joinTime     *prometheus.HistogramVec
	inDropped    *prometheus.CounterVec // reason
	outDropped   *prometheus.CounterVec // reason
	behind       prometheus.Counter
	hostDrops    *prometheus.CounterVec // reason
	recoveries   *prometheus.CounterVec // result
	recoveryTime prometheus.Histogram
	lists        *prometheus.CounterVec // result
	watches      prometheus.Gauge
	pages        prometheus.Counter
	bytesIn      prometheus.Counter
	bytesOut     prometheus.Counter
	authFailed   prometheus.Counter
	newGuests    prometheus.Counter
	shed         prometheus.Counter
	perAddress   *prometheus.CounterVec // why
	addresses    prometheus.Gauge
	socketWaits  prometheus.Counter
	reads        prometheus.Counter
	readsPaced   prometheus.Counter

	inputsBatched     prometheus.Counter
	acceptsPaced      prometheus.Counter
	lag               prometheus.Histogram
	acceptRate        prometheus.Gauge
	admissionRejected *prometheus.CounterVec // what
	pressureRejected  *prometheus.CounterVec // what

	in, out [256]prometheus.Counter // frames by type
	drops   dropMetrics
	host    hostMetrics
	input   inputMetrics
}

// dropMetrics counts frames dropped because a socket was slow or closed, and the writes of the others.
type dropMetrics struct{ latest, ephemeral, state, slow, closed, writes prometheus.Counter }

// hostMetrics counts dropped messages from hosts.
type hostMetrics struct{ epoch, link, handle, member, bad prometheus.Counter }

// inputMetrics counts inputs that did not reach their room.
type inputMetrics struct{ waiting, full, limited prometheus.Counter }

func newMetrics(r prometheus.Registerer) *metrics {
	m := &metrics{}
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
	m.connections = gauge("connections", "Open WebSocket connections.")
	m.staticConns = gauge("http_connections", "Connections with requests for pages or the game's HTTP routes.")
	m.staticRejected = counter("http_rejected_total", "Requests rejected because too many such connections were open.")
	m.routes = gauge("routes", "Rooms with members on this gateway.")
	m.sessions = gauge("sessions", "Memberships of this gateway's connections.")
	m.recovering = gauge("routes_finding", "Rooms whose host is being looked up or whose members are being reattached.")
	m.outboxBytes = gauge("outbox_bytes", "Bytes queued for all sockets.")
	m.outboxMax = gauge("outbox_most_bytes", "Bytes in the longest socket queue.")
	m.throttled = gauge("throttled_connections", "Connections whose output is held back because their network cannot carry it.")
	m.handshakes = vec("handshakes_total", "WebSocket handshakes, by result.", metric.By("result", "ok", "failed", "refused", "full", "http_full"))
	m.closes = vec("closes_total", "Closed connections, by close code.", metric.By("code", closeLabels()...))
	m.joins = vec("joins_total", "Joins and resumes, by result.", metric.By("what", "join", "find", "resume"),
		metric.By("result", append(metric.Codes(wire.CodeBadFrame, wire.CodeInputFailed), "ok", "led")...))
	m.inDropped = vec("inputs_dropped_total", "Inputs not forwarded to a host, by reason; clients resend them.", metric.By("reason"))
	m.outDropped = vec("outbox_dropped_total", "Frames dropped for a slow or closed socket, by reason.", metric.By("reason"))
	m.behind = counter("behind_total", "Memberships whose output was suspended because the client read too slowly.")
	m.hostDrops = vec("host_messages_dropped_total", "Dropped messages from hosts, by reason.", metric.By("reason"))
	m.recoveries = vec("finds_total", "Recoveries of rooms that lost their host, by result.",
		metric.By("result", "found", "redialled", "shutdown", "cut_off", "no_room", "ended", "room_closed", "state_lost"))
	m.lists = vec("lists_total", "Room list requests, by result.",
		metric.By("result", append(metric.Codes(wire.CodeBadFrame, wire.CodeLeft), "ok")...))
	m.watches = gauge("lobby_watches", "Active watches of room lists.")
	m.pages = counter("lobby_pages_total", "Pages sent to clients that watch a room list.")
	m.bytesIn = counter("received_bytes_total", "Payload bytes received from clients.")
	m.bytesOut = counter("sent_bytes_total", "Bytes queued for sockets.")
	m.socketWaits = counter("socket_waits_total", "Waits for a full socket.")
	m.authFailed = counter("auth_failed_total", "Failed player authentications.")
	m.newGuests = counter("new_guests_total", "Guests admitted without a signed token.")
	m.shed = counter("shed_total", "Clients asked to move to another gateway for rebalancing.")
	m.perAddress = vec("address_refused_total", "Connections and joins rejected by a per-address limit, by reason.",
		metric.By("why", "connections", "http", "handshakes", "guests", "share", "roomless", "joins", "rooms", "pages"))
	m.addresses = gauge("addresses", "Client addresses tracked for rate limiting.")
	m.joinTime = prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: name("join_seconds"),
		Help: "Latency of joins and resumes.", Buckets: prometheus.ExponentialBuckets(0.001, 2.5, 11)}, []string{"what"})
	m.recoveryTime = prometheus.NewHistogram(prometheus.HistogramOpts{Name: name("find_seconds"),
		Help: "Time from the loss of a room's host until its members are reattached.", Buckets: prometheus.ExponentialBuckets(0.005, 2, 14)})
	m.lag = prometheus.NewHistogram(prometheus.HistogramOpts{Name: name("lateness_seconds"),
		Help: "Scheduling lag of the gateway, sampled up to 100 times per second.", Buckets: prometheus.ExponentialBuckets(0.0005, 2, 12)})
	m.acceptRate = gauge("accept_pace", "Current accept rate as a fraction of --accepts; below 1 while the gateway lags.")
	m.acceptRate.Set(1)
	frames := vec("frames_total", "Client protocol frames, by direction and type.", metric.By("direction"), metric.By("type"))
	writes := counter("socket_writes_total", "Writes to client sockets; one system call may make several.")
	m.acceptsPaced = counter("accepts_paced_total", "Connections delayed by the accept rate limit.")
	m.admissionRejected = vec("admission_refused_total", "Joins and resumes rejected by the admission rate limit.",
		metric.By("what", "join", "find", "resume"))
	m.pressureRejected = vec("pressure_refused_total", "Rooms and handshakes rejected, and connections closed, by load shedding under resource pressure.",
		metric.By("what", "room", "handshake", "connection"))
	m.readsPaced = counter("reads_paced_total", "Reads delayed for connections that send too many small segments.")
	m.inputsBatched = counter("inputs_batched_total", "Inputs that waited at the gateway until shortly before their room's tick.")
	m.reads = counter("socket_reads_total", "Reads from client sockets, including empty ones.")
	m.resolve(frames)
	m.drops.writes = writes
	if r != nil {
		r.MustRegister(append(all, m.joinTime, m.recoveryTime, m.lag)...)
	}
	return m
}

// resolve looks up the labels of frequent counters once.
func (m *metrics) resolve(frames *prometheus.CounterVec) {
	for i := range m.in {
		m.in[i] = frames.WithLabelValues("in", typeLabel(wire.Type(i), clientTypes))
		m.out[i] = frames.WithLabelValues("out", typeLabel(wire.Type(i), gatewayTypes))
	}
	m.drops = dropMetrics{
		latest: m.outDropped.WithLabelValues("replaced"), ephemeral: m.outDropped.WithLabelValues("ephemeral"),
		state: m.outDropped.WithLabelValues("state"),
		slow:  m.outDropped.WithLabelValues("slow"), closed: m.outDropped.WithLabelValues("closed"),
	}
	m.host = hostMetrics{
		epoch: m.hostDrops.WithLabelValues("epoch"), link: m.hostDrops.WithLabelValues("link"),
		handle: m.hostDrops.WithLabelValues("handle"), member: m.hostDrops.WithLabelValues("member"),
		bad: m.hostDrops.WithLabelValues("bad"),
	}
	m.input = inputMetrics{
		waiting: m.inDropped.WithLabelValues("no_host"), full: m.inDropped.WithLabelValues("link_full"),
		limited: m.inDropped.WithLabelValues("not_member"),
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

// closeLabel returns the label for a close code, or "other" for an unknown code.
func closeLabel(code uint16) string {
	if s := wire.Code(code).String(); code >= 4000 && s != "unknown" {
		return s
	}
	if code >= 1000 && code <= 1014 {
		return fmt.Sprint(code)
	}
	return "other"
}

// closeLabels returns all possible results of closeLabel.
func closeLabels() []string {
	all := append(metric.Codes(4000, 5000), "other")
	for code := 1000; code <= 1014; code++ {
		all = append(all, fmt.Sprint(code))
	}
	return all
}
