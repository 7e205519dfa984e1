package gatewayd

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
)

func TestBackupWatchReportsLastingSilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w backupWatch
		start := time.Now()
		go w.run(t.Context(), func() (api.Backups, error) {
			if since := time.Since(start); since > 0 && since < 100*time.Second {
				return api.Backups{}, errors.New("timeout")
			}
			return api.Backups{Remote: &api.RemoteBackups{Last: start}}, nil
		})
		for _, want := range []string{"", "serve does not respond: timeout", ""} {
			time.Sleep(45 * time.Second)
			if b := w.status().Remote; b.Error != want || *b.AgeMS != time.Since(start).Milliseconds() {
				t.Errorf("after %v: %+v, want the error %q", time.Since(start), b, want)
			}
		}
	})
}
