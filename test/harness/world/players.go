//go:build linux

package world

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/wire"
)

// Guest identifies a player.
type Guest struct {
	User  string
	Token string // for client.Config.Guest
}

// Players are guests who gather, travel and trade, twice a second.
type Players struct {
	Guests []Guest
	Trades atomic.Int64 // offers that were accepted

	all     []*player
	stop    context.CancelFunc
	playing sync.WaitGroup
}

type player struct {
	client        *client.Client
	profile, zone *client.Room
	err           error        // why it has stopped playing
	rounds        atomic.Int64 // in each, its profile has responded
	ended         atomic.Bool
}

// Play returns when n new guests have joined the game at a gateway's URL. They play until Stop is called.
func Play(ctx context.Context, url string, n int) (*Players, error) {
	ps := new(Players)
	ctx, ps.stop = context.WithCancel(ctx)
	for range n {
		if err := ps.add(ctx, url); err != nil {
			return nil, errors.Join(err, ps.Stop())
		}
	}
	for _, p := range ps.all {
		ps.playing.Go(func() {
			defer p.ended.Store(true)
			for p.err == nil && cluster.Sleep(ctx, rand.N(time.Second)) == nil {
				if err := errors.Join(p.walk(ctx), ps.trade(ctx, p)); err != nil && ctx.Err() == nil {
					p.err = fmt.Errorf("%s: %w", p.client.User(), err)
				}
				p.rounds.Add(1)
			}
		})
	}
	return ps, nil
}

func (ps *Players) add(ctx context.Context, url string) error {
	c, err := client.Dial(ctx, client.Config{URLs: []string{url}, Guest: client.NewGuest})
	if err != nil {
		return err
	}
	p := &player{client: c}
	ps.all = append(ps.all, p)
	if p.profile, err = p.join(ctx, "profile"); err != nil {
		return err
	}
	ps.Guests = append(ps.Guests, Guest{c.User(), c.Guest()})
	p.zone, err = p.join(ctx, []string{"harbor", "reef"}[len(ps.all)%2])
	return err
}

// join repeats a join that is rejected for the time being.
func (p *player) join(ctx context.Context, kind string) (*client.Room, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	for {
		room, err := p.client.Find(ctx, kind, wire.Filter{}, nil)
		e, rejected := errors.AsType[*wire.Error](err)
		temporary := rejected && e.Code/100 == 2
		if !temporary || cluster.Sleep(ctx, 500*time.Millisecond) != nil {
			return room, err
		}
	}
}

// AwaitTrades returns once every player has played a whole round from now on, and there have been as many trades as players.
func (ps *Players) AwaitTrades(ctx context.Context) error {
	trades := ps.Trades.Load() + int64(len(ps.all))
	var rounds []int64
	for _, p := range ps.all {
		rounds = append(rounds, p.rounds.Load()+2) // the current one may have had its responses
	}
	for i, p := range ps.all {
		for p.rounds.Load() < rounds[i] || ps.Trades.Load() < trades {
			if p.ended.Load() {
				return cmp.Or(p.err, errors.New("the players have stopped"))
			}
			if err := cluster.Sleep(ctx, 100*time.Millisecond); err != nil {
				return fmt.Errorf("%s does not trade: %w", p.client.User(), err)
			}
		}
	}
	return nil
}

// Stop disconnects the players. It fails if one had lost a room or a response.
func (ps *Players) Stop() (err error) {
	ps.stop()
	ps.playing.Wait()
	for _, p := range ps.all {
		p.client.Close()
		err = errors.Join(err, p.err)
	}
	return err
}

func (p *player) walk(ctx context.Context) error {
	var field struct{ Finds []struct{ X, Y float64 } }
	if err := p.zone.Await(ctx, &field, func() bool { return len(field.Finds) > 0 }); err != nil {
		return err
	}
	to := field.Finds[rand.N(len(field.Finds))]
	input := fmt.Sprintf(`{"type":"Walk","x":%v,"y":%v}`, to.X, to.Y)
	if rand.N(20) == 0 {
		input = `{"type":"Travel"}`
	}
	_, err := p.zone.Send([]byte(input))
	return err
}

// trade decides a player's offers, and makes one.
func (ps *Players) trade(ctx context.Context, p *player) error {
	var mine Profile
	if err := p.profile.Await(ctx, &mine, func() bool { return true }); err != nil {
		return err
	}
	for id := range mine.Offers {
		accepted, err := p.ask(ctx, `{"type":"Decide","offer":%q,"accept":true}`, id)
		if accepted {
			ps.Trades.Add(1)
		} else if err == nil {
			_, err = p.ask(ctx, `{"type":"Decide","offer":%q,"accept":false}`, id)
		}
		if err != nil {
			return err
		}
	}
	to := ps.Guests[rand.N(len(ps.Guests))].User
	_, err := p.ask(ctx, `{"type":"Propose","to":%q,"give":{"shells":%d},"want":{"pearls":%d}}`, to, 1+rand.N(4), rand.N(3))
	return err
}

// ask sends the profile a request. A refusal is no error.
func (p *player) ask(ctx context.Context, format string, args ...any) (granted bool, err error) {
	_, err = p.profile.Request(ctx, fmt.Appendf(nil, format, args...))
	if e, ok := errors.AsType[*wire.Error](err); ok && e.Code == wire.CodeRefused {
		return false, nil
	}
	return err == nil, err
}
