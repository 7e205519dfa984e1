// Package inflight limits the number of requests that a host serves at once.
package inflight

import "github.com/limpet-games/limpet/wire"

// Limit counts requests in flight. It is safe for concurrent use.
type Limit struct {
	taken chan struct{}
	full  string
}

// New returns a limit of most requests. full is the text of the error beyond it.
func New(most int, full string) *Limit { return &Limit{make(chan struct{}, most), full} }

// Acquire counts a request until release is called, or fails immediately with wire.CodeBusy.
func (l *Limit) Acquire() (release func(), err error) {
	select {
	case l.taken <- struct{}{}:
		return func() { <-l.taken }, nil
	default:
		return nil, &wire.Error{Code: wire.CodeBusy, RetryMS: 200, Text: l.full}
	}
}
