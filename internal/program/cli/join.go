package cli

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/url"
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/base/clientversion"
	"github.com/limpet-games/limpet/internal/base/sys/textfile"
	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/wire"
)

const joinAbout = `Joins a room, sends each line of standard input as an input, and prints each
event as a JSON line. Reconnects automatically. At end of input, waits until
all inputs are durable and leaves; an interrupt also leaves. Exits with status
1 if the join or any request is rejected, or if that wait times out. An event
that rejects a line has that line's number.

Events: joined, message, latest, ephemeral, state, answer, ack, attached,
rewound, gap, dropped, resumed, waiting, store, failed, gave_up, skipped, led,
notice, left, error. Payloads are printed as JSON, a string or
{"base64":"..."}.

Shared state is printed in full, then as deltas:
{"event":"state","path":"/seats/7/cards","value":2}. "gone":true marks a
removal, which shifts later list items.`

// joinSettings are the flags of limpet join.
type joinSettings struct {
	gateways               []string
	mode, data, name, file string
	stay, request          bool
	wait                   time.Duration
	rate                   int
	filter                 Filter

	kind, room string
}

var joinModes = map[string]wire.Mode{
	"join": wire.ModeJoin, "create": wire.ModeCreate, "join-or-create": wire.ModeJoinOrCreate, "any": wire.ModeAny,
}

// runJoin is limpet join; it returns the exit status.
func runJoin(ctx context.Context, args []string, std Streams) int {
	s := joinSettings{}
	f := flags.New("limpet join", joinAbout)
	f.Env = func(name string) string {
		if name == flags.EnvName("data") || name == flags.EnvName("name") {
			return "" // other commands use these variables
		}
		return os.Getenv(name)
	}
	f.Operands("KIND/ROOM | KIND", 1, 1)
	f.List(&s.gateways, "gateway", "URL", "gateway, as ws://HOST:PORT; defaults to limpet dev's, then ws://127.0.0.1:8080", CheckGateway)
	f.Choice(&s.mode, "mode", "join-or-create", "MODE", "join, create, join-or-create, or any (matchmaking, implied by KIND alone)",
		"join", "create", "join-or-create", "any")
	f.String(&s.data, "data", "", "JSON", "join data; ignores LIMPET_DATA", CheckJSON)
	f.String(&s.name, "name", "", "NAME", "sets \"name\" in the join data; ignores LIMPET_NAME")
	f.String(&s.file, "token", "", "FILE", "player token, reread for each connection")
	f.Bool(&s.stay, "stay", "stay after end of input")
	f.Bool(&s.request, "request", "send lines as requests, one at a time, and print the responses; skips blank lines")
	f.Duration(&s.wait, "wait", 10*time.Second, 0, time.Hour,
		"timeout for connecting, joining and durability")
	s.filter.Register(f)
	f.Int(&s.rate, "rate", 100, 1, 100_000, "maximum inputs per second; gateways disconnect clients that exceed their rate limit")
	if status, ok := std.Parse(f, args); !ok {
		return status
	}
	if err := s.check(f.Args()[0]); err != nil {
		return f.Bad(err)
	}
	if len(s.gateways) == 0 {
		s.gateways = std.LocalGateways()
	}
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	j := &joiner{set: s, out: json.NewEncoder(terminalJSON{std.Out}), errOut: std.Err, name: std.program.rename("limpet join"),
		ended: make(chan wire.Code, 1), state: map[string]any{}, lines: map[wire.Input]int{}}
	j.out.SetEscapeHTML(false)
	return std.Status("join", j.run(ctx, std.In))
}

// CheckGateway validates the URL of a gateway.
func CheckGateway(s string) error {
	u, err := url.Parse(s)
	if err != nil || u.Scheme != "ws" && u.Scheme != "wss" || u.Host == "" {
		return fmt.Errorf("%s: want ws://HOST:PORT", flags.MaskURL(s))
	}
	return nil
}

// CheckJSON validates a flag's JSON value.
func CheckJSON(s string) error {
	if !json.Valid([]byte(s)) {
		return fmt.Errorf("%q: want JSON", s)
	}
	return nil
}

// check parses the room argument and validates the combination of flags.
func (s *joinSettings) check(room string) error {
	named := false
	if s.kind, s.room, named = strings.Cut(room, "/"); !named {
		s.mode = "any"
	}
	if err := wire.CheckKind(s.kind); err != nil {
		return err
	}
	if s.mode == "any" && s.room != "" {
		return fmt.Errorf("room %q: --mode any takes a KIND alone", s.room)
	}
	if err := s.filter.Check(); err != nil {
		return err
	}
	if s.mode != "any" && !s.filter.Asks.IsZero() {
		return fmt.Errorf("room %q: filters require a KIND without a room name", s.room)
	}
	if err := wire.CheckTypedName(s.room); s.mode != "any" && err != nil {
		return err
	}
	if s.name != "" {
		fields := map[string]any{}
		if s.data != "" && (json.Unmarshal([]byte(s.data), &fields) != nil || fields == nil) {
			return errors.New("--name requires --data to be an object")
		}
		fields["name"] = s.name
		b, err := json.Marshal(fields)
		if err != nil {
			return fmt.Errorf("encode data: %w", err)
		}
		s.data = string(b)
	}
	if len(s.data) > wire.MaxJoinData {
		return fmt.Errorf("data of %d bytes: want at most %d", len(s.data), wire.MaxJoinData)
	}
	if s.file != "" {
		if _, err := flags.ReadSecret(s.file); err != nil {
			return err
		}
	}
	return nil
}

// tokenOf returns a function that rereads the token file for each connection, because tokens expire and get replaced.
func tokenOf(file string) func(context.Context) ([]byte, error) {
	if file == "" {
		return nil
	}
	return func(context.Context) ([]byte, error) { return flags.ReadSecret(file) }
}

// joiner is one run of limpet join.
type joiner struct {
	set   joinSettings
	ended chan wire.Code // why the membership ended

	errOut io.Writer
	name   string // of the command, for messages

	state any // the member's view of the shared state; used only by event callbacks

	requests, rejected int // with --request; used only by run

	mu    sync.Mutex
	out   *json.Encoder      // guarded by mu
	lines map[wire.Input]int // guarded by mu; the line of each input that is not durable yet
}

func (j *joiner) run(ctx context.Context, in io.Reader) error {
	c, err := j.dial(ctx)
	if err != nil {
		return j.fail(err)
	}
	defer c.Close()
	joining, cancel := context.WithTimeout(ctx, j.set.wait)
	defer cancel()
	r, err := j.join(joining, c)
	if err != nil {
		return j.fail(err)
	}
	if err := j.feed(ctx, r, in); err != nil {
		return err
	}
	if err := j.finish(ctx, r); err != nil || j.rejected == 0 {
		return err
	}
	return fmt.Errorf("%d of %d requests were rejected", j.rejected, j.requests)
}

// slowDial is the longest time before an unresponsive gateway is reported.
const slowDial = 3 * time.Second

func (j *joiner) dial(ctx context.Context) (*client.Client, error) {
	ctx, cancel := context.WithTimeout(ctx, j.set.wait)
	defer cancel()
	told := make(chan struct{})
	slow := time.AfterFunc(min(slowDial, j.set.wait/2), func() {
		defer close(told)
		fmt.Fprintf(j.errOut, "%s: no response from %s yet; retrying for up to %s\n", j.name,
			strings.Join(j.set.gateways, ", "), j.set.wait)
	})
	c, err := client.Dial(ctx, client.Config{
		Version: clientversion.Tool,
		NetDial: dialGateway,
		URLs:    j.set.gateways, NewToken: tokenOf(j.set.file), Agent: "limpet-join/" + version.Program(), OnEvent: j.event,
	})
	if !slow.Stop() {
		<-told
	}
	return c, err
}

func (j *joiner) join(ctx context.Context, c *client.Client) (*client.Room, error) {
	if j.set.mode == "any" {
		return c.Find(ctx, j.set.kind, j.set.filter.Asks, []byte(j.set.data))
	}
	return c.Join(ctx, joinModes[j.set.mode], j.set.kind, j.set.room, []byte(j.set.data))
}

// finish waits until all inputs are durable and leaves the room. After an interrupt it uses a short timeout.
func (j *joiner) finish(ctx context.Context, r *client.Room) error {
	hurry := min(j.set.wait, 2*time.Second)
	patience := j.set.wait
	if ctx.Err() != nil {
		patience = hurry
	}
	settling, cancel := context.WithTimeout(context.WithoutCancel(ctx), patience)
	defer cancel()
	err := r.Settle(settling)
	led := errors.Is(err, client.ErrOver) && r.Status().Over == nil
	if err != nil && !led && ctx.Err() == nil {
		if settling.Err() != nil {
			err = fmt.Errorf("inputs did not become durable within %s", patience)
		}
		return j.lost(err)
	}
	leaving, cancel := context.WithTimeout(context.WithoutCancel(ctx), hurry)
	defer cancel()
	if err := r.StepAway(leaving); err != nil {
		return fmt.Errorf("%w: the seat stays reserved for the kind's grace period", err)
	}
	if led {
		return errors.New("the member was transferred before the room confirmed all inputs")
	}
	return nil
}

// fail prints err as an event and returns it.
func (j *joiner) fail(err error) error {
	j.complain(wire.CodeOf(err))
	return err
}

// lost returns the reason if the membership ended unexpectedly, and otherwise err.
func (j *joiner) lost(err error) error {
	select {
	case code := <-j.ended:
		if code == wire.CodeLeft {
			return nil
		}
		return fmt.Errorf("membership ended: %s", code)
	default:
		return err
	}
}

// feed sends lines as inputs until end of input or, with --stay, until an interrupt. An interrupt is not an error.
func (j *joiner) feed(ctx context.Context, r *client.Room, in io.Reader) error {
	feeding, cancel := context.WithCancel(ctx)
	defer cancel()
	lines := make(chan line)
	go readLines(feeding, in, lines)
	pace := pacer{gap: time.Second / time.Duration(j.set.rate)}
	for {
		select {
		case <-ctx.Done():
			return nil
		case code := <-j.ended:
			return fmt.Errorf("membership ended: %s", code)
		case l, more := <-lines:
			if !more && !j.set.stay {
				return nil
			}
			if !more {
				lines = nil
				continue
			}
			err := j.send(ctx, r, l, &pace)
			if err != nil && ctx.Err() == nil {
				return j.lost(err)
			}
		}
	}
}

// send waits for the rate limit and for buffer space, so that no line is lost.
func (j *joiner) send(ctx context.Context, r *client.Room, l line, pace *pacer) error {
	if j.set.request {
		if l.err == nil && len(bytes.TrimSpace(l.text)) == 0 {
			return nil
		}
		j.requests++
	}
	if l.err != nil {
		j.reject(l, l.err)
		return nil
	}
	if err := pace.wait(ctx); err != nil {
		return err
	}
	if err := r.Ready(ctx); err != nil {
		return err
	}
	var err error
	if j.set.request {
		var answer []byte
		if answer, err = r.Request(ctx, l.text); err == nil {
			j.print(answerLine{"answer", payload(answer)})
		}
	} else {
		j.noteLine(r.Status().Sent+1, l.number) // first, because the room may reject it before Send returns
		_, err = r.Send(l.text)
	}
	var told *wire.Error
	if errors.As(err, &told) && r.Status().Over == nil { // only this input was rejected
		j.reject(l, told)
		return nil
	}
	return err
}

// reject reports why a line had no effect.
func (j *joiner) reject(l line, why *wire.Error) {
	j.print(errorLine{"error", why.Code.String(), why.Text, why.RetryMS, l.number})
	if j.set.request {
		j.rejected++
	}
}

func (j *joiner) noteLine(n wire.Input, line int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.lines[n] = line
}

func (j *joiner) lineOf(n wire.Input) int {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.lines[n]
}

func (j *joiner) forgetLines(durable wire.Input) {
	j.mu.Lock()
	defer j.mu.Unlock()
	maps.DeleteFunc(j.lines, func(n wire.Input, _ int) bool { return n <= durable })
}

// pacer is a rate limiter that allows one event per gap, with bursts of up to one second's worth.
type pacer struct {
	gap time.Duration
	due time.Time
}

func (p *pacer) wait(ctx context.Context) error {
	now := time.Now()
	if longest := now.Add(-time.Second); p.due.Before(longest) {
		p.due = longest
	}
	p.due = p.due.Add(p.gap)
	if !p.due.After(now) {
		return nil
	}
	return wait(ctx, p.due.Sub(now))
}

// line is a line of standard input, or the reason it was rejected.
type line struct {
	number int // from 1
	text   []byte
	err    *wire.Error
}

// readLines sends the lines of in, without line endings, and then closes lines. Lines over the input size limit are
// reported as errors.
func readLines(ctx context.Context, in io.Reader, lines chan<- line) {
	defer close(lines)
	b := bufio.NewReaderSize(in, wire.MaxInput+2)
	for n := 1; ; n++ {
		text, err := b.ReadSlice('\n')
		if n == 1 {
			text = bytes.TrimPrefix(text, []byte(textfile.Mark)) // as Windows PowerShell writes
		}
		l := line{number: n, text: bytes.TrimSuffix(bytes.TrimSuffix(bytes.Clone(text), []byte("\n")), []byte("\r"))}
		for errors.Is(err, bufio.ErrBufferFull) {
			l.err = wire.Refuse(wire.CodeTooBig, fmt.Sprintf("line %d exceeds the maximum input size", n))
			_, err = b.ReadSlice('\n')
		}
		if err != nil && len(text) == 0 && l.err == nil {
			return
		}
		select {
		case lines <- l:
		case <-ctx.Done():
			return
		}
		if err != nil {
			return
		}
	}
}

// dialGateway connects to gateways; nil means TCP. Tests replace it.
var dialGateway func(ctx context.Context, network, addr string) (net.Conn, error)
