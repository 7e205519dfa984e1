//go:build !linux

package poll

import (
	"errors"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/timer"
)

// Loop exists on Linux only.
type Loop[T comparable] struct{}

// New fails with errors.ErrUnsupported.
func New[T comparable]() (*Loop[T], error) { return nil, errors.ErrUnsupported }

func (*Loop[T]) Add(int, T) bool                     { return false }
func (*Loop[T]) Remove(int, T) bool                  { return false }
func (*Loop[T]) Wake(int, T)                         {}
func (*Loop[T]) Again(int, T)                        {}
func (*Loop[T]) Defer(int, time.Time, Deadline)      {}
func (*Loop[T]) Hurry(int) bool                      { return false }
func (*Loop[T]) NeverDefer(int)                      {}
func (*Loop[T]) Len() int                            { return 0 }
func (*Loop[T]) Run(*timer.Clock, Handlers[T]) error { return nil }
func (*Loop[T]) Close()                              {}
func (*Loop[T]) Free()                               {}
