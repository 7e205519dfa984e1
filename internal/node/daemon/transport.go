package daemon

import (
	"context"
	"net"
	"net/http"
	"time"
)

// Transport returns a transport for occasional requests to other services. It keeps no connections.
func (w *Wiring) Transport() http.RoundTripper {
	const connectTimeout = 10 * time.Second // net/http goes on connecting after a request has been canceled
	t := &http.Transport{
		DisableKeepAlives: true, TLSHandshakeTimeout: connectTimeout,
		DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, connectTimeout)
			defer cancel()
			return w.Network.Dial(ctx, addr)
		},
	}
	if !w.embedded {
		t.Proxy = http.ProxyFromEnvironment
	}
	return t
}
