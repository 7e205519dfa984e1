package gatewayd

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/internal/base/sys/timer"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/wire"
)

const (
	backupsPoll    = 5 * time.Second
	backupsSilence = time.Minute // after which the lack of a response is a problem
)

// backupWatch follows the backups of the serve that has started this gateway, which runs the same build. It
// asks on the control socket, because a status file could not be written when the disk is full.
type backupWatch struct{ latest atomic.Pointer[api.Backups] }

func watchBackups(p *daemon.Wiring) *backupWatch {
	w, dir := new(backupWatch), datadir.Dir(os.Getenv(flags.ServeDataVariable))
	if dir == "" {
		return w
	}
	gauge := func(name, help string, counts func(*api.RemoteBackups) bool) {
		p.Metrics.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, func() float64 {
			if b := w.status(); b != nil && b.Remote != nil && counts(b.Remote) {
				return float64(max(0, b.Remote.Last.Unix()))
			}
			return 0
		}))
	}
	gauge("limpet_backup_last_seconds", "Instant of the last backup, as Unix time in seconds, or 0.",
		func(*api.RemoteBackups) bool { return true })
	gauge("limpet_backup_remote_last_seconds", "Instant of the last remote backup, as Unix time in seconds, or 0.",
		func(b *api.RemoteBackups) bool { return !b.Local })
	p.Parts.Add("backups", func(ctx context.Context) error {
		w.run(ctx, func() (api.Backups, error) { return askForBackups(dir) })
		return nil
	})
	return w
}

func (w *backupWatch) run(ctx context.Context, ask func() (api.Backups, error)) {
	for heard := time.Now(); ; {
		if b, err := ask(); err == nil {
			heard = time.Now()
			w.latest.Store(&b)
		} else if last := w.status(); last != nil && last.Remote != nil && time.Since(heard) > backupsSilence {
			last.Remote.Error = "serve does not respond: " + err.Error()
			w.latest.Store(last)
		}
		if !timer.Tick(ctx, backupsPoll) {
			return
		}
	}
}

// status returns a copy of the latest status, or nil. It is safe for concurrent use.
func (w *backupWatch) status() *api.Backups {
	latest := w.latest.Load()
	if latest == nil {
		return nil
	}
	b := *latest
	if b.Remote != nil {
		b.Remote = new(*b.Remote)
		b.Remote.AgeMS = ageMS(b.Remote.Last)
	}
	return &b
}

func ageMS(t time.Time) *int64 {
	if t.IsZero() {
		return nil
	}
	return new(max(0, time.Since(t).Milliseconds()))
}

func askForBackups(dir datadir.Dir) (b api.Backups, err error) {
	err = dir.Ask(datadir.BackupsRequest, backupsPoll, &b)
	return b, err
}

// backupReader returns the function with which serve is asked for a room in a backup, or nil without serve.
func backupReader() func(string, time.Duration) (api.Exported, error) {
	dir := datadir.Dir(os.Getenv(flags.ServeDataVariable))
	if dir == "" {
		return nil
	}
	return func(room string, age time.Duration) (state api.Exported, err error) {
		var r datadir.StateResponse
		err = dir.Ask(fmt.Sprintf("%s%v %s\n", datadir.StateRequest, age, room), 2*time.Minute, &r) // serve gives up earlier
		switch {
		case err != nil:
			return state, fmt.Errorf("serve does not respond: %w", err)
		case r.Error != "":
			return state, wire.Refuse(wire.CodeBadRequest, r.Error)
		}
		return state, json.Unmarshal(r.Export, &state)
	}
}
