package bot

import (
	"context"
	"io"
	"net"
	"sync/atomic"
	"time"
)

// dial connects a bot to a gateway.
func (p *player) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	c, err := p.tally.netDial(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	return &countedConn{c, stampedReader(c, p.arrival), p.tally}, nil
}

// countedConn counts the bytes sent and received.
type countedConn struct {
	net.Conn
	in io.Reader
	t  *tally
}

func (c *countedConn) Read(p []byte) (int, error) {
	n, err := c.in.Read(p)
	c.t.down.Add(uint64(n))
	return n, err
}

func (c *countedConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	c.t.up.Add(uint64(n))
	return n, err
}

// arrival is when the data that a bot has read last reached its machine. Thousands of bots take turns to read, but players
// would not, so that wait is no latency. It is safe for concurrent use.
type arrival struct {
	unixNano atomic.Int64 // 0 if unknown
}

// before returns the time of the arrival, or now if that is unknown. a may be nil.
func (a *arrival) before(now time.Time) time.Time {
	if a == nil || a.unixNano.Load() == 0 {
		return now
	}
	return now.Add(-time.Duration(max(0, now.UnixNano()-a.unixNano.Load())))
}
