//go:build !linux

package socket

import (
	"errors"
	"net"
	"time"
)

// Self fails with errors.ErrUnsupported.
func Self() (Process, error) { return Process{}, errors.ErrUnsupported }

// LocalListener exists only on Linux.
type LocalListener struct{}

// ListenLocal fails with errors.ErrUnsupported.
func ListenLocal() (*LocalListener, error) { return nil, errors.ErrUnsupported }

// Name returns an empty string.
func (*LocalListener) Name() string { return "" }

// Accept fails with errors.ErrUnsupported.
func (*LocalListener) Accept(Process, time.Time) (net.Conn, error) { return nil, errors.ErrUnsupported }

// Close does nothing.
func (*LocalListener) Close() {}

// DialLocal fails with errors.ErrUnsupported.
func DialLocal(string, Process) (net.Conn, error) { return nil, errors.ErrUnsupported }
