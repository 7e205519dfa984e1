// Package batch combines the store requests of many rooms into few calls: while one call is in flight, the next one
// fills. A [Batcher] serves callers that wait for their response. An [Appender] writes journals in the background.
package batch

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"time"
)

// Limits of a Batcher.
const (
	MaxSize     = 128             // requests per call
	Concurrency = 4               // calls in flight
	Timeout     = 2 * time.Second // per call
)

// Batcher combines concurrent requests of type Q into calls that return one response of type R per request.
type Batcher[Q, R any] struct {
	op    string
	call  func(context.Context, []Q) ([]R, error)
	queue chan *request[Q, R]
}

type request[Q, R any] struct {
	q    Q
	done chan result[R] // capacity 1
}

type result[R any] struct {
	response R
	err      error
}

// New returns a Batcher that queues up to queueSize requests. The name op prefixes its errors.
func New[Q, R any](op string, queueSize int, call func(context.Context, []Q) ([]R, error)) *Batcher[Q, R] {
	return &Batcher[Q, R]{op: op, call: call, queue: make(chan *request[Q, R], queueSize)}
}

// Do sends one request and returns its response. It blocks while the queue is full. An error means that the outcome
// is unknown.
func (b *Batcher[Q, R]) Do(ctx context.Context, q Q) (R, error) {
	req := &request[Q, R]{q: q, done: make(chan result[R], 1)}
	var zero R
	select {
	case b.queue <- req:
	case <-ctx.Done():
		return zero, fmt.Errorf("%s: %w", b.op, context.Cause(ctx))
	}
	select {
	case res := <-req.done:
		return res.response, res.err
	case <-ctx.Done():
		return zero, fmt.Errorf("%s: %w", b.op, context.Cause(ctx))
	}
}

// Run makes the calls until ctx is done.
func (b *Batcher[Q, R]) Run(ctx context.Context) error {
	var workers sync.WaitGroup
	for range Concurrency {
		workers.Go(func() {
			for {
				select {
				case <-ctx.Done():
					return
				case first := <-b.queue:
					b.send(ctx, b.collect(first))
				}
			}
		})
	}
	workers.Wait()
	return nil
}

// collect returns first and the requests that are already queued. It does not wait for more.
func (b *Batcher[Q, R]) collect(first *request[Q, R]) []*request[Q, R] {
	runtime.Gosched() // the sender of first has put this goroutine ahead of other senders
	batch := []*request[Q, R]{first}
	for len(batch) < MaxSize {
		select {
		case req := <-b.queue:
			batch = append(batch, req)
		default:
			return batch
		}
	}
	return batch
}

func (b *Batcher[Q, R]) send(ctx context.Context, batch []*request[Q, R]) {
	qs := make([]Q, len(batch))
	for i, req := range batch {
		qs[i] = req.q
	}
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	responses, err := b.call(ctx, qs)
	if err == nil && len(responses) != len(qs) {
		err = fmt.Errorf("got %d responses to %d requests", len(responses), len(qs))
	}
	for i, req := range batch {
		if err != nil {
			req.done <- result[R]{err: fmt.Errorf("%s: %w", b.op, err)}
		} else {
			req.done <- result[R]{response: responses[i]}
		}
	}
}
