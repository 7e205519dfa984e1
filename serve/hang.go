package serve

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/node/supervisor"
)

// probePeriod is the time between two liveness probes of a child, and their timeout. Tests shorten it.
var probePeriod = 5 * time.Second

// A child hangs after this many consecutive failed probes. Counting them, instead of measuring the time, keeps a pause of
// the whole machine from killing any child.
const (
	maxTimeouts = 6
	// maxLockedTimeouts applies while it holds the store's write lock, without which no other host can take over.
	maxLockedTimeouts = 2
	maxRefusals       = 60 // it does not listen yet: the game's main function may be loading its data
)

// killWhenHung kills the node's process whenever it hangs, until ctx is done. The supervisor then restarts it.
func (n *node) killWhenHung(ctx context.Context) error {
	// The connection is kept, because a gateway that has run out of file descriptors still serves its players.
	client := &http.Client{Transport: &http.Transport{}}
	defer client.CloseIdleConnections()
	probe := func(ctx context.Context) error {
		if n.inTurn.Load() {
			return nil
		}
		return alive(ctx, client, n.ops)
	}
	for awaitHang(ctx, n.Status, probe, holdsWriteLock) {
		n.Report("does not respond; killing it")
		n.Kill()
	}
	return nil
}

// awaitHang returns true when the process that is running has failed too many probes, and false when ctx is done.
func awaitHang(ctx context.Context, status func() supervisor.Status, probe func(context.Context) error, locks func(pid int) bool) bool {
	timeouts, refusals := 0, 0
	for last, next := status(), time.Now().Add(probePeriod); retry.Sleep(ctx, time.Until(next)); {
		next = time.Now().Add(probePeriod)
		limited, cancel := context.WithDeadline(ctx, next)
		err := probe(limited)
		cancel()
		switch now := status(); {
		case ctx.Err() != nil:
			return false
		case err == nil || now.PID == 0 || now.Starts != last.Starts:
			timeouts, refusals, last = 0, 0, now
		case errors.Is(err, context.DeadlineExceeded):
			timeouts++
		default:
			refusals++
		}
		if timeouts == maxTimeouts || refusals == maxRefusals || timeouts >= maxLockedTimeouts && locks(status().PID) {
			return true
		}
	}
	return false
}

// holdsWriteLock reports whether a process is in a transaction of SQLite, which then locks byte 120 of its -shm file.
func holdsWriteLock(pid int) bool {
	locks, _ := os.ReadFile("/proc/locks") // without it, the usual timeout applies
	return regexp.MustCompile(fmt.Sprintf(`(?m)^\d+: POSIX +ADVISORY +WRITE +%d \S+ 120 `, pid)).Match(locks)
}

// alive returns an error unless an operations listener responds.
func alive(ctx context.Context, client *http.Client, ops string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, ops+"/healthz", nil)
	if err != nil {
		return err
	}
	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, resp.Body)
	return errors.Join(err, resp.Body.Close())
}
