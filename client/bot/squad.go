package bot

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/base/botproto"
	"github.com/limpet-games/limpet/internal/base/clientversion"
	"github.com/limpet-games/limpet/internal/base/state/statesync"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/base/sys/version"
)

// squad runs all bots of a program.
type squad struct {
	bots  []Bot
	order botproto.Order
	tls   *tls.Config
	tally *tally

	user   string      // prefix of the user names in tokens from limpet dev
	alone  bool        // the program was started directly
	notDev atomic.Bool // the gateways do not issue dev tokens
}

const (
	reportEvery      = time.Second
	settleTimeout    = 5 * time.Second  // after the ramp; some bots may never join
	joinTimeout      = 20 * time.Second // after the ramp; if no bot has joined by then, none will
	dialTimeout      = 15 * time.Second // after which the attempt counts as an error
	firstDialTimeout = 3 * time.Second  // the same, until any bot has joined: the address may be wrong
	leaveTimeout     = 5 * time.Second
	retryDelay       = time.Second // between a bot's connection attempts, and between its joins
)

func newSquad(bots []Bot, order botproto.Order) *squad {
	return &squad{
		bots: bots, order: order, tally: newTally(), user: "bot",
		tls: &tls.Config{ClientSessionCache: tls.NewLRUClientSessionCache(64)},
	}
}

// run runs all bots until the time is up or ctx is done. It calls tell every second, and once more after all bots have
// left.
func (s *squad) run(ctx context.Context, tell func(botproto.Report)) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	players := make([]*player, s.order.Bots)
	for n := range players {
		players[n] = newPlayer(ctx, s.tally, new(arrival))
	}
	var all sync.WaitGroup
	all.Go(func() { s.tally.watchTimers(ctx) })
	all.Go(func() { s.start(ctx, players, &all) })
	s.follow(ctx, players, tell)
	stop()
	ended := time.Now()
	s.tally.withoutTraffic(all.Wait)
	r := s.tally.reportAt(ended)
	r.Done = true
	tell(r)
}

// follow calls tell every second, until the time is up or ctx is done.
func (s *squad) follow(ctx context.Context, players []*player, tell func(botproto.Report)) {
	tick := time.NewTicker(reportEvery)
	defer tick.Stop()
	ramped := time.Now().Add(s.order.Ramp)
	var end <-chan time.Time
	for {
		select {
		case <-tick.C:
		case <-end:
			return
		case <-ctx.Done():
			return
		}
		now, waiting := time.Now(), 0
		for _, p := range players {
			if p.sweep(now) {
				waiting++
			}
		}
		r := s.tally.report()
		r.Waiting += waiting
		tell(r)
		mayMeasure := r.Total.Joins.Count > 0 || s.order.Rest > 0 // a benchmark also needs the bots that are kept out
		switch late := now.Sub(ramped); {
		case r.Settled, s.order.Rest > 0 && late < s.order.Rest:
		case r.Playing >= s.order.Bots, late > settleTimeout && mayMeasure:
			s.tally.settle()
			if s.order.For > 0 {
				end = time.After(s.order.For)
			}
		case late > joinTimeout && s.order.For > 0:
			return
		}
	}
}

// start starts the bots at even intervals over the ramp.
func (s *squad) start(ctx context.Context, players []*player, all *sync.WaitGroup) {
	began := time.Now()
	for n, p := range players {
		due := began.Add(s.order.Ramp * time.Duration(n) / time.Duration(s.order.Bots))
		if !retry.Sleep(ctx, time.Until(due)) {
			return
		}
		all.Go(func() { s.live(ctx, p, n) })
	}
}

// live runs one bot, and reconnects it after any failure.
func (s *squad) live(ctx context.Context, p *player, n int) {
	began := time.Now()
	for ctx.Err() == nil {
		s.failed(p, s.connect(ctx, p, n))
		retry.Sleep(ctx, retryDelay+rand.N(retryDelay))
	}
	p.finish(time.Now(), time.Since(began))
}

// failed records the result of a bot's attempt to play. An attempt that the end of the test interrupted does not count
// as an error, but its error may explain why the bot never joined.
func (s *squad) failed(p *player, err error) {
	if err == nil || errors.Is(err, context.Canceled) {
		return
	}
	if p.refusal = err; p.ctx.Err() == nil {
		s.tally.fault(err)
	}
}

// token returns the token of bot n: one from the order, or else one from the gateway if it belongs to limpet dev.
func (s *squad) token(ctx context.Context, n int) string {
	if len(s.order.Tokens) > 0 {
		return s.order.Tokens[n%len(s.order.Tokens)]
	}
	if s.notDev.Load() || len(s.order.Gateways) == 0 {
		return ""
	}
	gateway := s.order.Gateways[rand.N(len(s.order.Gateways))]
	token, err := botproto.DevToken(ctx, gateway, fmt.Sprintf("%s-%d", s.user, n+1), "")
	if errors.Is(err, botproto.ErrNotDev) { // the connection attempt reports other errors
		s.notDev.Store(true)
	}
	return token
}

// connect plays with one client until that client stops.
func (s *squad) connect(ctx context.Context, p *player, n int) error {
	cfg := client.Config{
		Version: clientversion.Tool,
		URLs:    s.order.Gateways, Agent: "limpet-bot/" + version.Limpet, OnEvent: p.dispatch, NetDial: p.dial, TLS: s.tls,
	}
	if token := s.token(ctx, n); token != "" {
		cfg.Token = []byte(token)
	}
	began := time.Now()
	p.beginJoin(began)
	timeout := dialTimeout
	if !s.tally.hasJoined() {
		timeout = firstDialTimeout
	}
	dialing, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	c, err := client.Dial(statesync.WithLazyDecoding(dialing), cfg)
	if err != nil {
		return err
	}
	defer c.Close()
	for ctx.Err() == nil && c.Err() == nil {
		s.failed(p, s.match(c, p, n, began))
		retry.Sleep(ctx, time.Until(began.Add(retryDelay))+rand.N(retryDelay/4))
		began = time.Now()
	}
	return c.Err()
}

// match joins a room and plays until the bot's code returns or the membership ends.
func (s *squad) match(c *client.Client, p *player, n int, began time.Time) (err error) {
	b := s.bots[n%len(s.bots)]
	p.beginJoin(began)
	if p.room, err = s.join(p.ctx, c, b, n); err != nil {
		return err
	}
	left := s.tally.joined(time.Since(began))
	p.endJoin(time.Now())
	defer func() {
		if p.ctx.Err() == nil { // otherwise the bot played until the end of the test
			left()
		}
	}()
	p.client, p.typed = c, b.Typed
	err = p.play(b.Play)
	leaving, cancel := context.WithTimeout(context.WithoutCancel(p.ctx), leaveTimeout)
	defer cancel()
	if closed := p.leaveAll(leaving); closed {
		return nil // the match is over
	}
	return err
}

func (s *squad) join(ctx context.Context, c *client.Client, b Bot, n int) (*client.Room, error) {
	data, err := encode(b.Data)
	if err != nil {
		return nil, fmt.Errorf("encode join data: %w", err)
	}
	name := s.order.Room
	if s.order.PerRoom > 0 {
		name = fmt.Sprintf("bots-%d", n/s.order.PerRoom+1)
	}
	if s.alone {
		name = b.Alone
	}
	if b.Settings != nil {
		return create(ctx, c, b, name, data)
	}
	return join(ctx, c, b.Kind, name, s.order.Filter, data)
}
