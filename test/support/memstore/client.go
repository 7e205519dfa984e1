package memstore

import (
	"context"
	"fmt"

	"github.com/limpet-games/limpet/snapshot"
)

// Client is one process's connection to a Store.
type Client struct {
	store  *Store
	around func(ctx context.Context, op string, do func()) error
	ended  []snapshot.Holder // the last leases that it saw end; guarded by store.mu
}

var (
	_ snapshot.Store    = (*Client)(nil)
	_ snapshot.Measured = (*Client)(nil)
)

// Connect returns a connection whose every call goes through around. op is the name of the method, ctx always has a
// deadline, and do performs the call atomically. around may wait, fail without calling do, or call do and then fail,
// which loses the reply. If it returns nil it must have called do.
func (s *Store) Connect(around func(ctx context.Context, op string, do func()) error) *Client {
	return &Client{store: s, around: around}
}

// Shut does nothing.
func (c *Client) Shut() error { return nil }

// call runs f with the store locked.
func call[T any](ctx context.Context, c *Client, op string, f func(*Store) (T, error)) (T, error) {
	ctx, cancel := snapshot.WithDeadline(ctx)
	defer cancel()
	var result, zero T
	var refusal error
	err := ctx.Err()
	if err == nil {
		err = c.around(ctx, op, func() {
			c.store.mu.Lock()
			defer c.store.mu.Unlock()
			result, refusal = f(c.store)
		})
	}
	if err != nil {
		return zero, fmt.Errorf("%s: %w", op, err)
	}
	return result, refusal
}

// exec is call for a method without a result.
func exec(ctx context.Context, c *Client, op string, f func(*Store) error) error {
	_, err := call(ctx, c, op, func(s *Store) (struct{}, error) { return struct{}{}, f(s) })
	return err
}

// batch is call for a method that answers each of its requests.
func batch[Q, A any](ctx context.Context, c *Client, op string, reqs []Q, f func(*Store, Q) A) ([]A, error) {
	return call(ctx, c, op, func(s *Store) ([]A, error) {
		out := make([]A, len(reqs))
		for i, q := range reqs {
			out[i] = f(s, q)
		}
		return out, nil
	})
}
