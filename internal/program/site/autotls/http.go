package autotls

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/rs/zerolog"
	"golang.org/x/net/netutil"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/base/sys/socket"
)

// Redirect returns a handler that redirects to HTTPS, on the host that rename returns for the requested one. It adds port
// only if the request has one too: a client that came to port 80 expects 443, however a container maps them.
func Redirect(port uint16, rename func(host string) string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		from := url.URL{Host: r.Host}
		to := url.URL{Scheme: "https", Host: rename(from.Hostname()), Path: r.URL.Path, RawPath: r.URL.RawPath, RawQuery: r.URL.RawQuery}
		if to.Host == "" {
			http.Error(w, "use HTTPS", http.StatusBadRequest)
			return
		}
		to.Host = net.JoinHostPort(to.Host, strconv.Itoa(int(port)))
		if from.Port() == "" || from.Port() == "80" || port == 443 {
			to.Host = to.Host[:strings.LastIndexByte(to.Host, ':')]
		}
		http.Redirect(w, r, to.String(), http.StatusPermanentRedirect)
	})
}

// ExplainListen adds advice to an error of net.Listen, if the port is in use or not permitted.
func ExplainListen(err error) error {
	switch {
	case socket.InUse(err):
		return fmt.Errorf("%w: stop the program that uses the port (ss -ltnp shows it), or choose another port", err)
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("%w: ports below 1024 need root or CAP_NET_BIND_SERVICE", err)
	}
	return err
}

const (
	maxPlainConns = 256 // others wait in the kernel's queue
	plainTimeout  = 5 * time.Second
)

var listenBackoff = retry.Backoff{Initial: 100 * time.Millisecond, Max: 5 * time.Second}

// PlainServer serves HTTP next to HTTPS. Players do not depend on it, so it reports a port that it cannot open, and keeps
// trying.
type PlainServer struct {
	Listen  func() (net.Listener, error)
	Handler http.Handler
	Log     zerolog.Logger

	mu  sync.Mutex
	err error // guarded by mu
}

// Run serves until ctx is done.
func (s *PlainServer) Run(ctx context.Context) error {
	for range listenBackoff.Attempts(ctx) {
		ln, err := s.Listen()
		if s.report(err); err != nil {
			continue
		}
		srv := &http.Server{Handler: s.Handler, ReadTimeout: plainTimeout, WriteTimeout: plainTimeout, MaxHeaderBytes: 8 << 10,
			ErrorLog: log.New(io.Discard, "", 0)} // clients could fill the log
		srv.SetKeepAlivesEnabled(false)
		stop := context.AfterFunc(ctx, func() { _ = srv.Close() }) // Serve then returns
		if err := srv.Serve(netutil.LimitListener(ln, maxPlainConns)); stop() {
			s.report(err)
		}
	}
	return nil
}

func (s *PlainServer) report(err error) {
	if err != nil {
		err = fmt.Errorf("no redirect from HTTP (--listen-http): %w", ExplainListen(err))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil && s.err == nil {
		s.Log.Error().Err(err).Msg("cannot listen for HTTP; retrying")
	}
	s.err = err
}

// Problem returns why the server is not listening, or nil.
func (s *PlainServer) Problem() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err
}
