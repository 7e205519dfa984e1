package cli

import (
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
)

// adviseOnInterrupt prints advice if SIGINT or SIGTERM arrives before stop is called. The signal still ends the process,
// because a shell would continue its script after a normal exit.
func adviseOnInterrupt(out io.Writer, advice string) (stop func()) {
	signals, done := make(chan os.Signal, 1), make(chan struct{})
	for _, s := range []os.Signal{os.Interrupt, syscall.SIGTERM} {
		if !signal.Ignored(s) {
			signal.Notify(signals, s)
		}
	}
	go func() {
		defer close(done)
		s, ok := <-signals
		if !ok {
			return
		}
		signal.Stop(signals)
		fmt.Fprintln(out, advice)
		if self, err := os.FindProcess(os.Getpid()); err != nil || self.Signal(s) != nil { // Windows cannot send it
			os.Exit(1)
		}
	}()
	return func() {
		signal.Stop(signals)
		close(signals)
		<-done
	}
}
