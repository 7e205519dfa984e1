package botproto

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// ErrNotDev is returned for a gateway that limpet dev did not start.
var ErrNotDev = errors.New("not a limpet dev gateway")

const (
	tokenTimeout = 5 * time.Second
	maxToken     = 64 << 10
)

// DevToken requests a token for user from the gateway at a WebSocket URL. claims is empty or a JSON object of extra
// claims. DevToken contacts only gateways on this machine.
func DevToken(ctx context.Context, gateway, user, claims string) (string, error) {
	u, err := url.Parse(gateway)
	if err != nil || u.Scheme != "ws" {
		return "", ErrNotDev
	}
	host := strings.ToLower(u.Hostname())
	if host != "localhost" && !strings.HasSuffix(host, ".localhost") && !net.ParseIP(host).IsLoopback() {
		return "", ErrNotDev
	}
	ctx, cancel := context.WithTimeout(ctx, tokenTimeout)
	defer cancel()
	query := url.Values{"user": {user}, "claims": {claims}}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+u.Host+"/dev/token?"+query.Encode(), nil)
	if err != nil {
		return "", fmt.Errorf("request token: %w", err)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return "", fmt.Errorf("request token: %w", err)
	}
	defer func() { _ = resp.Body.Close() }()
	token, err := io.ReadAll(io.LimitReader(resp.Body, maxToken))
	if err != nil {
		return "", fmt.Errorf("read token: %w", err)
	}
	// A proxy may serve the game's web client on every path. A JWT starts with an encoded {".
	if resp.StatusCode != http.StatusOK || !strings.HasPrefix(string(token), "eyJ") {
		return "", ErrNotDev
	}
	return string(token), nil
}
