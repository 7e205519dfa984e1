//go:build linux

package relay

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync"
)

// Upload sends data over the path as fast as TCP allows until ctx is done, like somebody else in the clients' home. The
// data shares the path's queues, but does not reach its server. A path has at most one upload at a time.
func (p *Path) Upload(ctx context.Context) (err error) {
	sink, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		return err
	}
	var receiving sync.WaitGroup
	defer receiving.Wait()
	defer func() { err = errors.Join(err, sink.Close()) }()
	sending, stop := context.WithCancel(ctx)
	defer stop()
	receiving.Go(func() {
		if nc, err := sink.Accept(); err == nil {
			context.AfterFunc(sending, func() { _ = nc.Close() })
			_, _ = io.Copy(io.Discard, nc) // the sender reports a broken connection
		}
	})
	p.mu.Lock()
	p.sink = netip.MustParseAddrPort(sink.Addr().String())
	p.mu.Unlock()

	if err := p.sendZeros(sending); ctx.Err() == nil {
		return fmt.Errorf("upload: %w", err)
	}
	return nil
}

// sendZeros sends until ctx is done or the connection breaks. It connects from the path's own port number, which is below
// those that the kernel gives to clients, and so identifies the upload.
func (p *Path) sendZeros(ctx context.Context) error {
	dialer := net.Dialer{LocalAddr: net.TCPAddrFromAddrPort(netip.AddrPortFrom(clientAddr, p.port))}
	nc, err := dialer.DialContext(ctx, "tcp", p.Addr())
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { _ = nc.Close() })
	err = nc.(*net.TCPConn).SetLinger(0) // otherwise the kernel would go on sending its buffer
	for zeros := make([]byte, 32<<10); err == nil; {
		_, err = nc.Write(zeros)
	}
	return err
}
