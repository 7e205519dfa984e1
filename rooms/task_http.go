package rooms

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/kind/redact"
)

// Post returns a webhook: a task function that sends its payload to a URL in an
// HTTP POST request. The content type is JSON unless header overrides it. The
// result is the response body; see [Task.Do].
//
// The URL and header may contain secrets: they are neither saved with the room
// nor logged. White space around the URL and the header values, such as the
// final newline of a file, is ignored.
func Post(to string, header http.Header) TaskFunc {
	to = strings.TrimSpace(to)
	return func(ctx context.Context, t Task) ([]byte, error) {
		if lower := strings.ToLower(to); !strings.HasPrefix(lower, "http://") && !strings.HasPrefix(lower, "https://") {
			return nil, errors.New("rooms.Post: URL must start with http:// or https://")
		}
		req, err := http.NewRequestWithContext(ctx, http.MethodPost, to, bytes.NewReader(t.Payload))
		if err != nil {
			return nil, fmt.Errorf("rooms.Post: invalid URL: %w", withoutSecrets(err))
		}
		req.Header.Set("Content-Type", "application/json")
		for name, values := range header {
			req.Header.Del(name)
			for _, v := range values {
				req.Header.Add(name, strings.TrimSpace(v))
			}
		}
		if host := req.Header.Get("Host"); host != "" { // net/http ignores Host in the header
			req.Host = host
		}
		return t.Do(req)
	}
}

// Do sends an HTTP request on behalf of a task and returns the response body. A
// [TaskFunc] should return its results unchanged. Do sets the Idempotency-Key
// header to t.Key, and does not follow redirects.
//
//   - The task succeeds on 2xx, and on 303, which means that the service has
//     handled the request. The 302 with which Google Apps Script points to a
//     script's output counts as 303.
//   - The task is retried if there is no response, and on 401, 408, 425, 429
//     and 5xx, honoring Retry-After. It is also retried on 409 during its first
//     minute if it may have been run before, because services return 409 while
//     the first request is in progress.
//   - Any other status fails the task with a [*TaskError].
//
// A process has at most 64 requests in flight per URL. Another request waits
// for up to five seconds, after which its task is retried later.
func (t Task) Do(req *http.Request) (answer []byte, err error) {
	release, err := taskRequests.acquire(req.Context(), req.URL.String())
	if err != nil {
		if req.Body != nil {
			_ = req.Body.Close() // as http.Client.Do does on errors
		}
		return nil, fmt.Errorf("%s: %w", req.URL.Host, err)
	}
	defer release()
	req.Header.Set("Idempotency-Key", t.Key)
	resp, err := taskClient.Do(req)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", req.URL.Host, withoutSecrets(err))
	}
	defer resp.Body.Close()
	answer, err = io.ReadAll(io.LimitReader(resp.Body, MaxTaskBytes+1))
	switch text := fmt.Sprintf("%s returned %d %s", req.URL.Host, resp.StatusCode, http.StatusText(resp.StatusCode)); {
	case t.retriesOn(resp.StatusCode):
		return nil, &unavailable{text, retryAfter(resp.Header, time.Now())}
	case resp.StatusCode == http.StatusSeeOther: // the body only describes the redirect
		return answer, nil
	case resp.StatusCode/100 == 3:
		return answer, &TaskError{Status: resp.StatusCode, Text: text + "; redirects are not followed"}
	case resp.StatusCode/100 != 2:
		return answer, &TaskError{Status: resp.StatusCode, Text: text}
	case err != nil:
		return nil, fmt.Errorf("%s: read body: %w", text, withoutSecrets(err))
	}
	return answer, nil
}

// retriesOn reports whether the task should be retried after a response with
// this status.
func (t Task) retriesOn(status int) bool {
	switch status {
	case http.StatusUnauthorized, http.StatusRequestTimeout, http.StatusTooEarly, http.StatusTooManyRequests:
		return true
	case http.StatusConflict:
		return t.Again && t.Age < time.Minute
	}
	return status/100 == 5
}

var (
	taskTransport http.RoundTripper = newTaskTransport()
	taskClient                      = &http.Client{Transport: noRedirects{}}
)

func newTaskTransport() *http.Transport {
	return &http.Transport{
		Proxy: http.ProxyFromEnvironment, ForceAttemptHTTP2: true, TLSHandshakeTimeout: 10 * time.Second,
		MaxIdleConnsPerHost: 64, IdleConnTimeout: time.Minute,
		// All requests to a host share one HTTP/2 connection, and request timeouts
		// do not close it. Pings detect a dead connection within the timeout of one
		// attempt.
		HTTP2: &http.HTTP2Config{SendPingTimeout: 10 * time.Second, PingTimeout: 10 * time.Second, WriteByteTimeout: 20 * time.Second},
	}
}

// noRedirects hides Location from the client. CheckRedirect is not enough: before calling it, the client discards a
// response whose Location does not parse.
type noRedirects struct{}

// RoundTrip implements http.RoundTripper.
func (noRedirects) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := taskTransport.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode == http.StatusFound && strings.HasPrefix(resp.Header.Get("Location"), appsScriptOutput) {
		resp.StatusCode = http.StatusSeeOther
	}
	resp.Header.Del("Location")
	return resp, nil
}

// appsScriptOutput is where Google Apps Script redirects after running a
// script. The status alone is ambiguous: a 302 to a login page or to HTTPS
// means that the script did not run.
const appsScriptOutput = "https://script.googleusercontent.com/"

// withoutSecrets returns an error of net/http or net/url in a form that is safe
// to log.
func withoutSecrets(err error) error {
	if u := (*url.Error)(nil); errors.As(err, &u) {
		err = u.Err
	}
	return redact.Quoted(err)
}

// unavailable is the error for a response after which the task is retried.
type unavailable struct {
	text  string
	after time.Duration
}

func (e *unavailable) Error() string             { return e.text }
func (e *unavailable) RetryAfter() time.Duration { return e.after }

// retryAfter returns the delay in a Retry-After header, or 0.
func retryAfter(h http.Header, now time.Time) time.Duration {
	text := h.Get("Retry-After")
	if s, err := strconv.ParseUint(text, 10, 32); err == nil {
		return time.Duration(s) * time.Second
	}
	if at, err := http.ParseTime(text); err == nil {
		return max(0, at.Sub(now))
	}
	return 0
}
