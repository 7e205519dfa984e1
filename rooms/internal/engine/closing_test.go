package engine

import (
	"bytes"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/rooms"
)

func TestShutdownDuringACloseLogsNoFailedSave(t *testing.T) {
	forDurableKinds(t, func(t *testing.T, c *taskCluster) {
		var log bytes.Buffer
		c.kind.New = func() rooms.Handler { return new(messenger) }
		c.kind.Routes = messengerRoutes
		h := c.start("h#1", func(cfg *Config) { cfg.Log = zerolog.New(zerolog.SyncWriter(&log)).Level(zerolog.ErrorLevel) })
		closed := make(chan struct{})
		h.intercept(func(op string, do func()) error {
			if do(); op == "Close" {
				close(closed)
				time.Sleep(100 * time.Millisecond)
			}
			return nil
		})
		_, p, _ := joined(t, h.node, "tally/a")
		p.input(1, "close")
		<-closed
		if h.stop(); log.Len() > 0 {
			t.Error(log.String())
		}
	})
}
