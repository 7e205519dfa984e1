package daemon

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/process"
)

// ErrSignal is the cause of a context canceled by SIGINT or SIGTERM.
var ErrSignal = errors.New("stopped by a signal")

// signalDebounce merges duplicate signals: one Ctrl-C can arrive from the terminal and again from a parent that
// forwards it.
const signalDebounce = 500 * time.Millisecond

// Signals returns a context that is canceled at the first SIGINT or SIGTERM. It calls now at each further one, which
// may simply exit: the process has to tolerate a crash at any moment anyway. stop restores the default signal handling.
func Signals(parent context.Context, now func()) (ctx context.Context, stop func()) {
	s, stop := notifyStop(parent, now)
	return s.stopped, stop
}

// stopSignals receives SIGINT and SIGTERM.
type stopSignals struct {
	signals chan os.Signal
	stopped context.Context // canceled at the first signal
	cancel  context.CancelCauseFunc
}

// listen handles the signals again after ResetStopSignals.
func (s *stopSignals) listen() { signal.Notify(s.signals, os.Interrupt, syscall.SIGTERM) }

// notifyStop implements Signals.
func notifyStop(parent context.Context, now func()) (s *stopSignals, stop func()) {
	ctx, cancel := context.WithCancelCause(parent)
	signals := make(chan os.Signal, 2)
	s = &stopSignals{signals, ctx, cancel}
	stopListening := process.NotifyStop(signals)
	stopped, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		select {
		case <-signals:
			cancel(ErrSignal)
		case <-stopped:
			return
		}
		for first := time.Now(); ; {
			select {
			case <-signals:
				if time.Since(first) > signalDebounce {
					now()
					first = time.Now()
				}
			case <-stopped:
				return
			}
		}
	}()
	return s, func() {
		stopListening()
		close(stopped)
		<-done
		cancel(nil)
	}
}

// ResetStopSignals restores the default action of SIGINT and SIGTERM, which terminates the process. Call it before exec: a
// signal handled by this program at that moment would be lost. told reports whether a stop signal has already arrived.
// undo reinstalls the handler.
func (w *Wiring) ResetStopSignals() (undo func(), stopped bool) {
	if w.embedded {
		return func() {}, w.stopSignals.stopped.Err() != nil
	}
	signal.Stop(w.stopSignals.signals) // every signal received so far is now in the channel
	for len(w.stopSignals.signals) > 0 {
		time.Sleep(time.Millisecond)
	}
	time.Sleep(time.Millisecond) // let the handler process the last one
	return w.stopSignals.listen, w.stopSignals.stopped.Err() != nil
}

// Stop begins a graceful shutdown, like the first SIGTERM. Only running parts may call it.
func (w *Wiring) Stop() { w.stopSignals.cancel(ErrSignal) }
