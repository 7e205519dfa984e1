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
)

// Post returns a task that posts its payload to a URL, as JSON unless the header says otherwise. The answer is the
// response's body; see Task.Do. The header may hold secrets: they are not saved with the room.
func Post(to string, header http.Header) TaskFunc {
	return func(ctx context.Context, t Task) ([]byte, error) {
		if !strings.HasPrefix(to, "http://") && !strings.HasPrefix(to, "https://") { // it may be a secret, or not set
			return nil, errors.New("rooms.Post was given no URL that begins with http:// or https://")
		}
		req, err := http.NewRequestWithContext(ctx, http.MethodPost, to, bytes.NewReader(t.Payload))
		if err != nil {
			return nil, err
		}
		req.Header.Set("Content-Type", "application/json")
		for name, values := range header {
			req.Header[http.CanonicalHeaderKey(name)] = values
		}
		return t.Do(req)
	}
}

// Do sends an HTTP request for a task's function, which returns what Do does. The task's key goes along in the header
// Idempotency-Key. The answer is the response's body.
//
// The task is run again if there is no response, and after a status of 3xx, 401, 408, 425, 429 or 5xx, not before the
// time in Retry-After. The same holds for a 409 within the first minute if the task may have been run before, because
// services answer that while they are still at it. Any other status but 2xx ends it, with a *TaskError. Redirects are
// not followed.
//
// A process has at most 64 requests in flight to one URL. A further one waits for up to five seconds, and is then run
// again later.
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
	if u := (*url.Error)(nil); errors.As(err, &u) { // which quotes the URL, and some hold secrets
		return nil, fmt.Errorf("%s: %w", req.URL.Host, u.Err)
	}
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	answer, err = io.ReadAll(io.LimitReader(resp.Body, MaxTaskBytes+1))
	switch text := fmt.Sprintf("%s answered %d %s", req.URL.Host, resp.StatusCode, http.StatusText(resp.StatusCode)); {
	case t.comesAgain(resp.StatusCode):
		return nil, &unavailable{text, retryAfter(resp.Header, time.Now())}
	case resp.StatusCode/100 != 2:
		return answer, &TaskError{Status: resp.StatusCode, Text: text}
	case err != nil:
		return nil, fmt.Errorf("%s, and its body broke off: %w", text, err)
	}
	return answer, nil
}

// comesAgain reports whether a status says nothing about the task itself.
func (t Task) comesAgain(status int) bool {
	switch status {
	case http.StatusUnauthorized, http.StatusRequestTimeout, http.StatusTooEarly, http.StatusTooManyRequests:
		return true
	case http.StatusConflict:
		return t.Again && t.Age < time.Minute
	}
	return status/100 == 3 || status/100 == 5
}

var taskClient = &http.Client{
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	Transport: &http.Transport{
		Proxy: http.ProxyFromEnvironment, ForceAttemptHTTP2: true, TLSHandshakeTimeout: 10 * time.Second,
		MaxIdleConnsPerHost: 64, IdleConnTimeout: time.Minute,
	},
}

// unavailable is the error of a service that may do the task later.
type unavailable struct {
	text  string
	after time.Duration
}

func (e *unavailable) Error() string             { return e.text }
func (e *unavailable) RetryAfter() time.Duration { return e.after }

// retryAfter returns the time that a response asks for, or 0.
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
