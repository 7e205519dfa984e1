package rollcall

import (
	"context"
	"slices"
	"sync"
	"time"
)

const (
	// timeout is how long a gateway that does not respond delays a result.
	timeout = 500 * time.Millisecond
	// pause is the least time between two batches, in which the rooms of a failover gather.
	pause = 2 * time.Millisecond
)

// Gateway makes a call of Kind to one gateway.
type Gateway func(ctx context.Context, request []byte) ([]byte, error)

// Caller makes a host's roll calls, in batches. It is safe for concurrent use.
type Caller struct {
	addr     string
	gateways func() []Gateway
	failed   func(error)
	wake     chan struct{}

	mu      sync.Mutex
	pending []question // at most one for each wait of a room; guarded by mu
}

type question struct {
	room Room
	done func([]Member)
}

// NewCaller returns the Caller of the host at addr. failed receives the errors of single gateways, whose members are then
// missing from the result.
func NewCaller(addr string, gateways func() []Gateway, failed func(error)) *Caller {
	return &Caller{addr: addr, gateways: gateways, failed: failed, wake: make(chan struct{}, 1)}
}

// Ask starts a roll call. done receives the reports of all gateways, on another goroutine, and must not block.
func (c *Caller) Ask(room Room, done func([]Member)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pending = append(c.pending, question{room, done})
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// Run makes the calls until ctx is done.
func (c *Caller) Run(ctx context.Context) error {
	var calls sync.WaitGroup
	defer calls.Wait()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-c.wake:
		}
		c.mu.Lock()
		all := c.pending
		c.pending = nil
		c.mu.Unlock()
		for batch := range slices.Chunk(all, maxRooms) {
			calls.Go(func() { c.call(ctx, batch) })
		}
		time.Sleep(pause)
	}
}

func (c *Caller) call(ctx context.Context, batch []question) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	request := Request{Addr: c.addr}
	for _, q := range batch {
		request.Rooms = append(request.Rooms, q.room)
	}
	body, gateways := request.Append(nil), c.gateways()
	reports := make([][]Member, len(gateways))
	var calls sync.WaitGroup
	for i, call := range gateways {
		calls.Go(func() {
			response, err := call(ctx, body)
			if err == nil {
				reports[i], err = DecodeResponse(response, len(batch))
			}
			if err != nil {
				c.failed(err)
			}
		})
	}
	calls.Wait()
	byRoom := make([][]Member, len(batch))
	for _, m := range slices.Concat(reports...) {
		byRoom[m.Room] = append(byRoom[m.Room], m)
	}
	for i, q := range batch {
		q.done(byRoom[i])
	}
}
