package cli

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// adviseOnInterrupt prints advice and ends the returned context if SIGINT or SIGTERM arrives before stop is called. stop then
// ends the process with that signal, because a shell would continue its script after a normal exit. A second signal ends it at once.
func adviseOnInterrupt(ctx context.Context, out io.Writer, advice string) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	signals, received := make(chan os.Signal, 1), make(chan os.Signal, 1)
	for _, s := range []os.Signal{os.Interrupt, syscall.SIGTERM} {
		if !signal.Ignored(s) {
			signal.Notify(signals, s)
		}
	}
	go func() {
		defer close(received)
		defer cancel()
		if s, ok := <-signals; ok {
			fmt.Fprintln(out, advice)
			signal.Stop(signals)
			received <- s
		}
	}()
	return ctx, func() {
		signal.Stop(signals)
		close(signals)
		s, ok := <-received
		if !ok {
			return
		}
		if self, err := os.FindProcess(os.Getpid()); err == nil && self.Signal(s) == nil { // Windows cannot send it
			time.Sleep(time.Second) // another thread gets it
		}
		os.Exit(1)
	}
}
