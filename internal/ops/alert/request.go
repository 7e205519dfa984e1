package alert

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/version"
)

const (
	requestTimeout = 8 * time.Second // then the request is retried
	maxRetryAfter  = time.Hour
)

// failure describes a request that has failed.
type failure struct {
	// text names the host, but has nothing else of the URL, and nothing of the response, which may echo it.
	text string
	// wait is how long the receiver wants to be left alone.
	wait time.Duration
	// mayHaveArrived is set if the request was sent, and no response came.
	mayHaveArrived bool
}

// post sends a message to a webhook. It returns nil on success.
func post(ctx context.Context, via http.RoundTripper, to url.URL, m message) *failure {
	header := http.Header{}
	body, err := formatOf(&to)(m, &to, header)
	if err != nil {
		return &failure{text: "encode the message: " + err.Error()}
	}
	return request(ctx, via, http.MethodPost, &to, header, body)
}

// ping sends a heartbeat. It returns nil on success.
func ping(ctx context.Context, via http.RoundTripper, to *url.URL) *failure {
	return request(ctx, via, http.MethodGet, to, http.Header{}, nil)
}

// request follows no redirect: that would drop the body, and pass off a login page as a success.
func request(ctx context.Context, via http.RoundTripper, method string, to *url.URL, header http.Header, body []byte) *failure {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var sent atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{WroteHeaders: func() { sent.Store(true) }})
	req, err := http.NewRequestWithContext(ctx, method, to.String(), bytes.NewReader(body))
	if err != nil {
		return &failure{text: to.Host + ": invalid URL"}
	}
	req.Header = header
	if req.UserAgent() == "" {
		header.Set("User-Agent", "Limpet/"+version.Limpet)
	}
	if to.User != nil {
		password, _ := to.User.Password()
		req.SetBasicAuth(to.User.Username(), password)
	}
	resp, err := via.RoundTrip(req)
	if err != nil {
		return &failure{text: to.Host + ": " + describeError(err), mayHaveArrived: sent.Load()}
	}
	defer func() { _ = resp.Body.Close() }()
	status := resp.StatusCode
	if status/100 == 2 {
		if isUnknownCheck(resp.Body) {
			return &failure{text: to.Host + " does not know this check, so nobody watches the server: check the URL"}
		}
		return nil
	}
	f := &failure{text: fmt.Sprintf("%s responds with %d %s", to.Host, status, http.StatusText(status)), wait: retryAfter(resp)}
	if status < 500 && status != http.StatusTooManyRequests {
		f.text += ": check the URL"
	}
	return f
}

// isUnknownCheck recognizes the body with which Healthchecks.io answers an unknown UUID. Its status is 200.
func isUnknownCheck(body io.Reader) bool {
	const unknown = "OK (not found)"
	start, err := io.ReadAll(io.LimitReader(body, int64(len(unknown))))
	return err == nil && string(start) == unknown
}

// describeError returns the text of those errors that cannot quote the request or the response.
func describeError(err error) string {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Error()
	}
	if certificate, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return certificate.Error()
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Sprint("no response within ", requestTimeout)
	}
	return "no valid response"
}

// retryAfter returns the delay that a response asks for in its header or, like Discord's, in its body; or 0.
func retryAfter(resp *http.Response) time.Duration {
	var asked struct {
		Seconds float64 `json:"retry_after"`
	}
	header := resp.Header.Get("Retry-After")
	if seconds, err := strconv.ParseFloat(header, 64); err == nil && seconds > 0 {
		asked.Seconds = seconds
	} else if at, err := http.ParseTime(header); err == nil {
		asked.Seconds = time.Until(at).Seconds()
	} else if json.NewDecoder(io.LimitReader(resp.Body, 4<<10)).Decode(&asked) != nil {
		return 0
	}
	return time.Duration(min(max(asked.Seconds, 0), maxRetryAfter.Seconds()) * float64(time.Second))
}
