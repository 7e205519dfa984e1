//go:build !linux

package socket

import "net"

// descriptor always fails: on these systems a goroutine reads each connection.
func descriptor(*net.TCPConn) (uintptr, bool) { return 0, false }

func (*Outbox) newRuntimeConn() (net.Conn, error) { return nil, net.ErrClosed }

func (o *Outbox) abort() { o.close() }

func (*Outbox) free() {}

// LimitUnsent does nothing on these systems.
func (*Outbox) LimitUnsent() {}

// delivered is constant: on these systems, only pongs show that a full socket delivers data.
func (*Outbox) delivered() uint64 { return 0 }

func setSendBuffer(int, int) {}
