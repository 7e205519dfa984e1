package gatewayd

import (
	"fmt"
	"runtime"

	"github.com/limpet-games/limpet/internal/base/sys/socket"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/flags"
)

// ioURing is the setting --io-uring.
type ioURing string

func (u *ioURing) register(f *flags.Set) {
	f.String((*string)(u), "io-uring", "auto", "WHEN",
		"batch socket I/O with io_uring: on, off or auto (off under a seccomp filter, which could kill the process)",
		flags.OneOf("auto", "on", "off"))
}

// open returns a batcher that lasts as long as the process, or nil if io_uring is not used.
func (u ioURing) open(p *daemon.Wiring) *socket.Batcher {
	b, err := u.batcher(socket.Filtered())
	if err != nil {
		p.Log.Info().AnErr("cause", err).Msg("io_uring is not used")
		return nil
	}
	p.Defer(func() error { b.Close(); return nil })
	return b
}

func (u ioURing) batcher(filtered bool) (*socket.Batcher, error) {
	switch {
	case u == "off":
		return nil, fmt.Errorf("--io-uring is %s", u)
	case u == "auto" && filtered:
		return nil, fmt.Errorf("--io-uring is %s, and the process has a seccomp filter", u)
	}
	return socket.NewBatcher(runtime.GOMAXPROCS(0) + 1) // one extra for a caller that was preempted
}
