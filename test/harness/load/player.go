package load

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/test/harness/check"
	"github.com/limpet-games/limpet/test/kinds/ledger"
)

// Player is one client and its membership of one room.
type Player struct {
	Name     string // what the ledger knows it by
	RoomName string
	Client   *client.Client
	Room     *client.Room
	Silence  *Silence // of the seat

	// Static after player.
	seat, turn int
	net        dialer        // nil: net.Dialer's
	record     *record       // nil: nothing is kept
	joined     chan struct{} // closed when the join has ended, well or not

	asks    int            // one input in so many is a request; 0: none
	waiting sync.WaitGroup // for answers

	closed atomic.Bool // its tab was closed
	dials  atomic.Int64
	conn   atomic.Pointer[net.Conn] // the last one

	mu   sync.Mutex
	sent uint64 // inputs sent so far; guarded by mu
}

// Number is the number of the player's seat, from 0.
func (p *Player) Number() int { return p.seat }

// Send sends the player's next input and returns its count.
func (p *Player) Send() (uint64, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := p.sent + 1
	b, err := json.Marshal(ledger.Input{Client: p.Name, N: n})
	if err != nil {
		return 0, err
	}
	asks := p.asks > 0 && n%uint64(p.asks) == 0
	if p.record != nil { // before the send: its ack may come during it
		p.record.add(check.Event{Kind: check.Sent, N: n, Request: asks})
	}
	if asks {
		if err := p.request(n, b); err != nil {
			return 0, err
		}
		p.sent = n
		return n, nil
	}
	took, err := p.Room.Send(b)
	if err != nil {
		if p.record != nil {
			p.record.takeBack(n)
		}
		return 0, fmt.Errorf("send input of %s: %w", p.Name, err)
	}
	if uint64(took) != n {
		return 0, fmt.Errorf("input %d of %s took number %d", n, p.Name, took)
	}
	p.sent = n
	return n, nil
}

// request sends input n as a request, whose answer is recorded when it comes.
func (p *Player) request(n uint64, b []byte) error {
	done := make(chan error, 1)
	p.waiting.Go(func() {
		var note ledger.Note
		answer, err := p.Room.Request(context.Background(), b)
		if err == nil {
			err = json.Unmarshal(answer, &note)
		}
		e := check.Event{Kind: check.Answered, N: n, About: check.Input{Client: note.Client, N: note.N}}
		if err != nil {
			e.Text = err.Error()
		}
		if p.record != nil {
			p.record.add(e)
		}
		done <- err
	})
	for uint64(p.Room.Status().Sent) < n {
		select {
		case err := <-done:
			if err == nil || uint64(p.Room.Status().Sent) >= n { // it was sent, whatever came of it
				return nil
			}
			if p.record != nil {
				p.record.takeBack(n)
			}
			return fmt.Errorf("send request of %s: %w", p.Name, err)
		case <-time.After(time.Millisecond):
		}
	}
	return nil
}

// Sent counts the inputs that the player has sent.
func (p *Player) Sent() uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.sent
}

type dialer = func(ctx context.Context, network, addr string) (net.Conn, error)

// Dials counts the client's attempts to connect.
func (p *Player) Dials() int64 { return p.dials.Load() }

func (p *Player) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	p.dials.Add(1)
	dial := p.net
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	conn, err := dial(ctx, network, addr)
	if err == nil {
		p.conn.Store(&conn)
	}
	return conn, err
}

// Cut breaks the player's connection without a word.
func (p *Player) Cut() {
	conn := p.conn.Load()
	if conn == nil {
		return
	}
	if tcp, ok := (*conn).(*net.TCPConn); ok {
		tcp.SetLinger(0)
		tcp.Close()
	}
}
