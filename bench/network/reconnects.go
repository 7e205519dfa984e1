//go:build linux

package network

import (
	"context"
	"errors"
	"sync"
	"syscall"
	"time"

	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/harness/relay"
)

// The procedures in this file time new connections, mostly after a path has died.

func matchAndResume(ctx context.Context, t *trial) ([]float64, error) {
	p, err := t.arrive(ctx)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, settle+patience)
	defer cancel()
	began := time.Now()
	if err := p.Join(ctx, p.path.Addr(), "field", ""); err != nil {
		return nil, err
	}
	match := time.Since(began)
	if err := cluster.Sleep(ctx, settle); err != nil {
		return nil, err
	}
	began = time.Now()
	err = p.resume(ctx)
	return []float64{float64(match) / float64(t.RTT), float64(time.Since(began)) / float64(t.RTT)}, err
}

func switchInPlay(ctx context.Context, t *trial) ([]float64, error) {
	p, err := t.play(ctx, "field")
	if err != nil {
		return nil, err
	}
	return switchAndMove(ctx, p)
}

// switchBetweenTurns switches just before a move, which leaves the client no time to notice it by itself.
func switchBetweenTurns(ctx context.Context, t *trial) ([]float64, error) {
	p, err := t.enter(ctx, "turns", t.ownRoom())
	if err != nil {
		return nil, err
	}
	if err := cluster.Sleep(ctx, t.between(time.Second, 25*time.Second)); err != nil {
		return nil, err
	}
	return switchAndMove(ctx, p)
}

// switchAndMove returns the seconds until the move shows, and until the page learns that something is wrong.
func switchAndMove(ctx context.Context, p remotePlayer) ([]float64, error) {
	p.path.Switch()
	var told float64
	var errTold error
	var watching sync.WaitGroup
	watching.Go(func() { told, errTold = secondsOf(ctx, patience, p.awaitDoubt) })
	shown, err := secondsOf(ctx, patience, p.Move)
	watching.Wait()
	return []float64{shown, told}, errors.Join(err, errTold)
}

// switchToSlower switches to a network on which connecting takes far longer than the client has ever seen.
func switchToSlower(ctx context.Context, t *trial) ([]float64, error) {
	p, err := t.play(ctx, "field")
	if err != nil {
		return nil, err
	}
	p.path.Switch()
	p.path.Change(func(c *relay.Conditions) { c.RTT = slowRTT })
	return single(secondsOf(ctx, joinPatience, p.Move))
}

// flapping breaks the player's socket again and again, on a network that works.
func flapping(ctx context.Context, t *trial) ([]float64, error) {
	const breaks, interval = 15, 3 * time.Second
	p, err := t.play(ctx, "field")
	if err == nil {
		err = p.resetMaxAge(ctx)
	}
	for i := 0; i < breaks && err == nil; i++ {
		err = errors.Join(p.breakSockets(ctx), cluster.Sleep(ctx, interval))
	}
	if err != nil {
		return nil, err
	}
	// The last freeze may not be over yet.
	if _, err := secondsOf(ctx, patience, p.Move); err != nil {
		return nil, err
	}
	status, err := p.Status(ctx)
	return single(status.MaxAge-t.rtt.Seconds()/2, err)
}

// tunnel varies the length by up to half a second, because retransmissions and retries are timed from the tunnel's start.
func tunnel(length time.Duration) procedure {
	return func(ctx context.Context, t *trial) ([]float64, error) {
		p, err := t.play(ctx, "field")
		if err != nil {
			return nil, err
		}
		p.path.Off()
		if err := cluster.Sleep(ctx, t.between(length-time.Second/2, length+time.Second/2)); err != nil {
			return nil, err
		}
		p.path.On()
		return single(secondsOf(ctx, patience, p.Move))
	}
}

// sleepAndWake suspends the player's process and its network, as a phone does.
func sleepAndWake(ctx context.Context, t *trial) ([]float64, error) {
	p, err := t.play(ctx, "field")
	if err != nil {
		return nil, err
	}
	p.path.Off()
	if err := t.players.cmd.Process.Signal(syscall.SIGSTOP); err != nil {
		return nil, err
	}
	if err := cluster.Sleep(ctx, t.between(5*time.Second, 20*time.Second)); err != nil {
		return nil, err
	}
	p.path.On()
	if err := t.players.cmd.Process.Signal(syscall.SIGCONT); err != nil {
		return nil, err
	}
	return single(secondsOf(ctx, patience, p.wakeAndMove))
}

func online(ctx context.Context, t *trial) ([]float64, error) {
	p, err := t.play(ctx, "field")
	if err != nil {
		return nil, err
	}
	p.path.Switch()
	return single(secondsOf(ctx, patience, p.wakeAndMove))
}

// onlineWhileConnecting switches while an attempt to reconnect hangs on the old network.
func onlineWhileConnecting(ctx context.Context, t *trial) ([]float64, error) {
	p, err := t.play(ctx, "field")
	if err != nil {
		return nil, err
	}
	p.path.Off()
	if err := p.drop(ctx); err != nil {
		return nil, err
	}
	if err := cluster.Sleep(ctx, t.between(time.Second/2, 4*time.Second)); err != nil {
		return nil, err
	}
	p.path.Switch()
	return single(secondsOf(ctx, patience, p.wakeAndMove))
}
