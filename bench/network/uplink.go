//go:build linux

package network

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/harness/relay"
)

// busyUplink plays while somebody else's upload fills the queue of the uplink. The downlink stays free. The figures include
// the start of the upload, when the delay grows as it would on a narrow downlink.
func busyUplink(kind string) procedure {
	return func(ctx context.Context, t *trial) ([]float64, error) {
		p, err := t.play(ctx, kind)
		if err != nil {
			return nil, err
		}
		stop := p.startUpload(ctx)
		samples, err := p.record(ctx)
		return samples, errors.Join(err, stop())
	}
}

// joinOnBusyUplink is like busyUplink, but neither end ever sees the path without the upload.
func joinOnBusyUplink(ctx context.Context, t *trial) (samples []float64, err error) {
	p, err := t.arrive(ctx)
	if err != nil {
		return nil, err
	}
	stop := p.startUpload(ctx)
	defer func() { err = errors.Join(err, stop()) }()
	if err := cluster.Sleep(ctx, t.between(settle, 3*settle)); err != nil {
		return nil, err
	}
	// Some clients give up on a slow handshake, and the player then reloads the page.
	for err = errGaveUp; errors.Is(err, errGaveUp); {
		p.Player = t.players.New()
		err = p.Join(ctx, p.path.Addr(), "field", t.sharedRoom())
	}
	if err != nil {
		return nil, err
	}
	if err := errors.Join(p.keepMoving(ctx, steerEvery), cluster.Sleep(ctx, settle)); err != nil {
		return nil, err
	}
	return p.record(ctx)
}

func (p remotePlayer) startUpload(ctx context.Context) (stop func() error) {
	p.path.Change(func(c *relay.Conditions) { c.Up.Kbit, c.Down.Kbit = 1000, 20_000 })
	ctx, cancel := context.WithCancel(ctx)
	var upload errgroup.Group
	upload.Go(func() error { return p.path.Upload(ctx) })
	return func() error {
		cancel()
		return upload.Wait()
	}
}

// record returns the samples for uplinkFigures.
func (p remotePlayer) record(ctx context.Context) ([]float64, error) {
	const observe = time.Minute
	if err := errors.Join(p.startRecording(ctx), cluster.Sleep(ctx, observe)); err != nil {
		return nil, err
	}
	status, err := p.Status(ctx)
	r := status.Recorded
	return []float64{r.AgeP99, observe.Seconds() / float64(max(1, r.States)), r.DelayP99}, err
}

func uplinkFigures(name string) []Figure {
	return []Figure{
		{Name: name + ": age of the state, p99, s", Floor: (homeRTT/2 + tick).Seconds()},
		{Name: "- mean time between states, s", Floor: tick.Seconds()},
		{Name: "- delay of an input, p99, s"},
	}
}
