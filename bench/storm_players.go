//go:build linux

package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/harness/load"
	"github.com/limpet-games/limpet/test/kinds/ledger"
)

const stormPerRoom = 10

// stormSetup configures a client process.
type stormSetup struct {
	URLs       []string
	Home       string // the address of its gateway until the kill
	Victim     bool   // that gateway is the one to be killed
	CA, Prefix string
	Clients    int
	Rate       float64
}

// stormReport holds the measurements of a client process.
type stormReport struct {
	Resumed      []time.Duration // from the kill, for each client of the killed gateway
	Attempts     int             // of those clients to reconnect
	Quiet, Storm []time.Duration // from input to echo on the other gateway, before the kill and until all have resumed
	Sent         uint64
}

// stormPlayers are the clients of one process.
type stormPlayers struct {
	stormSetup
	fleet   *load.Fleet
	sending errgroup.Group
	stop    context.CancelFunc

	mu          sync.Mutex
	report      stormReport      // guarded by mu, as is the rest
	echoes      *[]time.Duration // where round trips are recorded now, if anywhere
	killed      time.Time
	sent        map[stormInput]time.Time
	resumed     map[*load.Player]bool
	disruptions int // gaps, rewinds and ended memberships
}

type stormInput struct {
	from   *load.Player
	number uint64
}

// serveStorm is a client process.
func serveStorm(ctx context.Context, in io.Reader, out io.Writer) error {
	debug.SetGCPercent(800) // the clients share their CPUs with the servers
	p := &stormPlayers{sent: map[stormInput]time.Time{}, resumed: map[*load.Player]bool{}}
	steps, reports := json.NewDecoder(in), json.NewEncoder(out)
	for err := steps.Decode(&p.stormSetup); ; {
		var step string
		var report stormReport
		if err == nil {
			err = steps.Decode(&step)
		}
		if err == nil {
			report, err = p.do(ctx, step)
		}
		if err != nil {
			return err
		}
		err = reports.Encode(report)
	}
}

func (p *stormPlayers) do(ctx context.Context, step string) (r stormReport, err error) {
	switch step {
	case "join":
		err = p.join(ctx)
	case "quiet":
		p.locked(func() { p.echoes = &p.report.Quiet })
	case "storm":
		attempts := p.attempts()
		p.locked(func() { p.echoes, p.killed, p.report.Attempts = &p.report.Storm, time.Now(), -attempts })
	case "resumed":
		err = p.awaitResumes(ctx)
	case "calm":
		p.locked(func() { p.echoes = nil })
	case "report":
		return p.finish(ctx)
	}
	return r, err
}

func (p *stormPlayers) locked(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f()
}

func (p *stormPlayers) join(ctx context.Context) error {
	raw, err := os.ReadFile(p.CA)
	if err != nil {
		return err
	}
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(raw)
	for i, u := range p.URLs {
		p.URLs[i] = strings.Replace(u, "ws://", "wss://", 1)
	}
	if p.fleet, err = load.Join(ctx, load.Config{
		URLs: p.URLs, Kind: "ledger", Prefix: p.Prefix, Rooms: p.Clients / stormPerRoom, PerRoom: stormPerRoom, AtOnce: 32,
		TLS: &tls.Config{RootCAs: pool, ServerName: stormName, ClientSessionCache: new(lastSession)}, NetDial: p.dial, OnEvent: p.event, Insist: true,
	}); err != nil {
		return err
	}
	ctx, p.stop = context.WithCancel(ctx)
	p.sending.Go(func() error { return p.send(ctx) })
	return nil
}

// lastSession is a tls.ClientSessionCache for many clients, each of which would have a ticket of its own. So a failed handshake
// removes none.
type lastSession struct {
	atomic.Pointer[tls.ClientSessionState]
}

func (s *lastSession) Get(string) (*tls.ClientSessionState, bool) {
	session := s.Load()
	return session, session != nil
}

func (s *lastSession) Put(_ string, session *tls.ClientSessionState) {
	if session != nil {
		s.Store(session)
	}
}

// dial reaches only the process's own gateway until the kill.
func (p *stormPlayers) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	var before bool
	p.locked(func() { before = p.killed.IsZero() })
	if host, _, _ := net.SplitHostPort(addr); before && host != p.Home {
		return nil, syscall.ECONNREFUSED
	}
	return new(net.Dialer).DialContext(ctx, network, addr)
}

// send sends the players' inputs in turn, until ctx is done.
func (p *stormPlayers) send(ctx context.Context) error {
	all := p.fleet.Players
	for due, began := 0, time.Now(); cluster.Sleep(ctx, 10*time.Millisecond) == nil; {
		for want := int(time.Since(began).Seconds() * p.Rate * float64(len(all))); due < want; due++ {
			one := all[due%len(all)]
			input := stormInput{one, one.Sent() + 1}
			p.locked(func() { p.sent[input] = time.Now() })
			if _, err := one.Send(); err != nil {
				return err
			}
		}
	}
	return nil
}

func (p *stormPlayers) event(one *load.Player, e client.Event) {
	switch e := e.(type) {
	case *client.Message:
		var note ledger.Note
		if json.Unmarshal(e.Payload, &note) != nil || note.Client != one.Name {
			return
		}
		p.locked(func() {
			input := stormInput{one, note.N}
			if at, ok := p.sent[input]; ok && p.echoes != nil && (!p.Victim || p.killed.IsZero()) {
				*p.echoes = append(*p.echoes, time.Since(at))
			}
			delete(p.sent, input)
		})
	case *client.Resumed:
		p.locked(func() {
			if p.Victim && !p.killed.IsZero() && !p.resumed[one] {
				p.resumed[one], p.report.Resumed = true, append(p.report.Resumed, time.Since(p.killed))
			}
		})
	case *client.Left, *client.Rewound, *client.Gap:
		p.locked(func() { p.disruptions++ })
	}
}

// attempts returns the connection attempts so far of the killed gateway's clients.
func (p *stormPlayers) attempts() (n int) {
	for _, one := range p.fleet.Players {
		if p.Victim {
			n += one.Client.Stats().Tries
		}
	}
	return n
}

func (p *stormPlayers) awaitResumes(ctx context.Context) error {
	left, progress := len(p.fleet.Players), time.Now()
	if err := poll(ctx, 20*time.Millisecond, func() (bool, error) {
		was := left
		p.locked(func() { left = len(p.fleet.Players) - len(p.resumed) })
		if left < was {
			progress = time.Now()
		} else if time.Since(progress) > time.Minute {
			return false, errors.New("none has for a minute")
		}
		return !p.Victim || left == 0, nil
	}); err != nil {
		return fmt.Errorf("%d clients have not resumed: %w", left, err)
	}
	attempts := p.attempts()
	p.locked(func() { p.report.Attempts += attempts })
	return nil
}

// finish stops the inputs, and verifies that nothing was lost.
func (p *stormPlayers) finish(ctx context.Context) (stormReport, error) {
	p.stop()
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	errSend := p.sending.Wait()
	_, sent, err := checkInputs(ctx, p.fleet)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.report.Sent = sent; p.disruptions > 0 {
		err = errors.Join(err, fmt.Errorf("clients saw %d gaps, rewinds or ended memberships", p.disruptions))
	}
	return p.report, errors.Join(errSend, err)
}
