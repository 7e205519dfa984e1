// Package process hides how Unix and Windows differ in naming, running, stopping and measuring processes.
package process

import (
	"os"
	"os/signal"
	"syscall"
)

// NotifyStop relays requests to stop to c until the returned function is called: Ctrl-C, SIGTERM, and calls of Stop in
// other processes. As with signal.Notify, a request is dropped if c is full.
func NotifyStop(c chan<- os.Signal) (cancel func()) {
	signal.Notify(c, os.Interrupt, syscall.SIGTERM)
	stopRelay := relayStops(c)
	return func() {
		signal.Stop(c)
		stopRelay()
	}
}
