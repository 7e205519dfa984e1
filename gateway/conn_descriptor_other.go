//go:build !linux

package gateway

import "net"

// descriptor always fails: on these systems a goroutine reads each connection.
func descriptor(*net.TCPConn) (uintptr, bool) { return 0, false }

func (*outbox) newRuntimeConn() (net.Conn, error) { return nil, net.ErrClosed }

func (o *outbox) abort() { o.close() }

func (*outbox) free() {}

func (*outbox) limitUnsent() {}

// delivered is constant: on these systems, only pongs show that a full socket delivers data.
func (*outbox) delivered() uint64 { return 0 }

func setSendBuffer(int, int) {}
