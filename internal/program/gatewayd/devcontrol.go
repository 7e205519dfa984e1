package gatewayd

import (
	"errors"
	"fmt"
	"mime"
	"net/http"
	"net/http/httputil"
	"net/url"
	"time"

	"github.com/gorilla/websocket"
	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/node/opshttp"
)

// devControl forwards browsers' requests to the supervisor of limpet dev.
type devControl struct {
	supervisor *url.URL
	headers    http.Header // of every request
	proxy      *httputil.ReverseProxy
}

func newDevControl(to, secret, gateway string, log zerolog.Logger) (*devControl, error) {
	target, err := url.Parse(to)
	if err != nil || !opshttp.HostIsLoopback(target.Host) {
		return nil, fmt.Errorf("--dev-control %q: want a URL on loopback", to)
	}
	if secret == "" {
		return nil, errors.New("--dev-control needs the supervisor's secret in " + flags.DevSecretVariable)
	}
	d := &devControl{supervisor: target, headers: http.Header{"Authorization": {"Bearer " + secret}, daemon.DevGatewayHeader: {gateway}}}
	d.proxy = &httputil.ReverseProxy{
		Rewrite:   d.rewrite,
		Transport: &http.Transport{ResponseHeaderTimeout: 15 * time.Second, IdleConnTimeout: time.Minute},
		ErrorLog:  opshttp.StdLog(log, zerolog.DebugLevel),
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) {
			opshttp.WriteError(w, http.StatusBadGateway, "limpet dev is not responding")
		},
	}
	return d, nil
}

// forwarded are the headers that the supervisor gets from a browser.
var forwarded = []string{
	"Accept", "Content-Type", "If-Modified-Since", "If-None-Match", "Range", "If-Range",
	"Connection", "Upgrade", "Sec-Websocket-Key", "Sec-Websocket-Version",
}

func (d *devControl) rewrite(r *httputil.ProxyRequest) {
	r.SetURL(d.supervisor)
	headers := d.headers.Clone()
	for _, name := range forwarded {
		if v := r.Out.Header.Values(name); v != nil {
			headers[name] = v
		}
	}
	r.Out.Header = headers
}

// page forwards a request for a page.
func (d *devControl) page(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		w.WriteHeader(http.StatusMethodNotAllowed)
		return
	}
	d.proxy.ServeHTTP(w, r)
}

// command forwards a request to inspect the cluster or inject a fault. Only pages that this gateway served, opened on
// this machine, are allowed: other pages have another origin, and a rebound DNS name is not a loopback name.
func (d *devControl) command(w http.ResponseWriter, r *http.Request) {
	if status, why := sameOrigin(r); why != "" {
		opshttp.WriteError(w, status, why)
		return
	}
	r.Body = http.MaxBytesReader(w, r.Body, 4<<10)
	d.proxy.ServeHTTP(w, r)
}

// sameOrigin returns the status and reason for rejecting a request, or an empty reason if it is allowed.
func sameOrigin(r *http.Request) (status int, why string) {
	if !opshttp.HostIsLoopback(r.Host) {
		return http.StatusMisdirectedRequest, "available only on loopback"
	}
	if site := r.Header.Get("Sec-Fetch-Site"); site != "" && site != "same-origin" && site != "none" {
		return http.StatusForbidden, "cross-site requests are not allowed"
	}
	socket := websocket.IsWebSocketUpgrade(r) // browsers allow these across origins
	if r.Method == http.MethodGet && !socket {
		return 0, ""
	}
	if origin, err := url.Parse(r.Header.Get("Origin")); err != nil || origin.Host != r.Host {
		return http.StatusForbidden, "want a same-origin Origin header"
	}
	if socket {
		return 0, ""
	}
	if t, _, err := mime.ParseMediaType(r.Header.Get("Content-Type")); err != nil || t != "application/json" {
		return http.StatusUnsupportedMediaType, "want Content-Type: application/json"
	}
	return 0, ""
}
