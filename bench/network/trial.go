//go:build linux

package network

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/harness/relay"
)

const (
	arriveWithin = 3 * time.Second        // the players of an experiment
	settle       = 6 * time.Second        // of play before a fault; Colyseus does not reconnect within 5 s of a join
	steerEvery   = 100 * time.Millisecond // in a room with ticks
	perRoom      = 5                      // likewise
)

// trial is one player's part in an experiment.
type trial struct {
	*Config
	server  *server
	players *Players
	restart *restart
	rtt     time.Duration // with which the path begins

	experiment, index int     // within the stage, and within the experiment
	phase             float64 // from 0 to 1; those of an experiment's trials cover that range evenly
}

// between returns a duration that depends on the trial's phase.
func (t *trial) between(least, most time.Duration) time.Duration {
	return least + time.Duration(t.phase*float64(most-least))
}

func (t *trial) ownRoom() string { return fmt.Sprintf("own-%d-%d", t.experiment, t.index) }
func (t *trial) sharedRoom() string {
	return fmt.Sprintf("shared-%d-%d", t.experiment, t.index/perRoom)
}

// remotePlayer is a player behind a path of its own.
type remotePlayer struct {
	Player
	path *relay.Path
}

// arrive waits for the trial's turn, and returns a player who has not connected yet.
func (t *trial) arrive(ctx context.Context) (remotePlayer, error) {
	if err := cluster.Sleep(ctx, t.between(0, arriveWithin)); err != nil {
		return remotePlayer{}, err
	}
	path, err := t.Relay.Path(t.server.addr, relay.Conditions{RTT: t.rtt})
	return remotePlayer{t.players.New(), path}, err
}

// enter returns a player who has joined a room, and has moved once or, if the room has ticks, keeps moving.
func (t *trial) enter(ctx context.Context, kind, room string) (remotePlayer, error) {
	p, err := t.arrive(ctx)
	if err != nil {
		return p, err
	}
	if err := p.Join(ctx, p.path.Addr(), kind, room); err != nil {
		return p, err
	}
	if kind == "turns" {
		return p, p.Move(ctx)
	}
	return p, p.keepMoving(ctx, steerEvery)
}

// play returns a player who has been in a room for a while. The time varies, so that faults meet the heartbeats and other
// timers of both ends at different points.
func (t *trial) play(ctx context.Context, kind string) (remotePlayer, error) {
	room := t.sharedRoom()
	if kind == "turns" {
		room = t.ownRoom() // the moves of others would keep the connection busy
	}
	p, err := t.enter(ctx, kind, room)
	if err != nil {
		return p, err
	}
	return p, cluster.Sleep(ctx, t.between(settle, settle+4*time.Second))
}

// secondsOf returns how long an action takes. It returns the limit if the action takes longer, or if the client gives up.
func secondsOf(ctx context.Context, limit time.Duration, action func(context.Context) error) (float64, error) {
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	began := time.Now()
	err := action(limited)
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, errGaveUp) {
		return limit.Seconds(), ctx.Err()
	}
	return time.Since(began).Seconds(), err
}

// single returns the result of an experiment with one figure.
func single(sample float64, err error) ([]float64, error) { return []float64{sample}, err }
