package alert

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/ops/api"
)

const cannotStart = "The server cannot start"

// StartReporter reports that a server cannot start, and so has no [Agent]. Its supervisor tries again every few seconds,
// so a marker outlives the process: a file whose modification time says when the next message is due. It is empty,
// because the disk may be full.
type StartReporter struct {
	Webhook   string   // the value of --alert-url
	Title     string   // the server's name in messages
	Markers   []string // the paths at which the marker may be, the best first
	Transport http.RoundTripper
}

// Failed reports a failed start, unless an earlier process has done so within a day.
func (r StartReporter) Failed(ctx context.Context, cause error) error {
	to, err := parseWebhook(r.Webhook)
	if to == nil || !r.isDue() {
		return err
	}
	// Without a marker, every attempt to start would send a message.
	if err := r.postpone(minGap); err != nil {
		return fmt.Errorf("record the alert: %w", err)
	}
	p := api.Problem{Detail: cause.Error(), Do: "Read the server's log. Nobody can play until it starts.", Runbook: "LimpetNodeDown"}
	f := post(ctx, r.Transport, *to, message{from: inert(r.Title), text: "CRITICAL: " + cannotStart + "\n" + about(p, time.Now()), urgent: true})
	if f == nil {
		return r.postpone(repeatAfter)
	}
	return errors.Join(errors.New(f.text), r.postpone(f.pause()))
}

// Started reports the end of a problem that Failed has seen. It keeps trying until ctx is done.
func (r StartReporter) Started(ctx context.Context) (err error) {
	markers := r.markers()
	for path := range markers {
		err = errors.Join(err, os.Remove(path))
	}
	to, invalid := parseWebhook(r.Webhook)
	if to == nil || len(markers) == 0 {
		return errors.Join(err, invalid)
	}
	m := message{from: inert(r.Title), text: "RESOLVED: " + cannotStart + "\nIt has started on " + time.Now().UTC().Format(timeLayout) + "."}
	for failures := 0; ; failures++ {
		f := post(ctx, r.Transport, *to, m)
		if f == nil || !retry.Sleep(ctx, max(f.pause(), backoff.Delay(failures))) {
			return err
		}
	}
}

// pause returns the least time until a message without a ledger may be sent again.
func (f *failure) pause() time.Duration {
	if f.mayHaveArrived {
		return refillEvery
	}
	return max(f.wait, minGap)
}

// markers returns the times of the markers that exist, by path.
func (r StartReporter) markers() map[string]time.Time {
	found := map[string]time.Time{}
	for _, path := range r.Markers {
		if info, err := os.Lstat(path); err == nil && info.Mode().IsRegular() {
			found[path] = info.ModTime()
		}
	}
	return found
}

func (r StartReporter) isDue() bool {
	for _, due := range r.markers() {
		if wait := time.Until(due); wait > 0 && wait <= 2*repeatAfter { // beyond that, the clock was set back
			return false
		}
	}
	return true
}

// postpone writes the first marker that it can.
func (r StartReporter) postpone(d time.Duration) error {
	err := errors.New("there is no writable directory")
	for _, path := range r.Markers {
		if err = writeMarker(path, time.Now().Add(d)); err == nil {
			break
		}
	}
	return err
}

// writeMarker follows no link, because other users may be able to write to the directory.
func writeMarker(path string, due time.Time) error {
	_ = os.Remove(path) // if it stays, the next call fails
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(file.Close(), os.Chtimes(path, due, due))
}
