package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/cluster/certs"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/backup/check"
	"github.com/limpet-games/limpet/internal/ops/backup/hosted"
	"github.com/limpet-games/limpet/snapshot/redisstore"
)

// clusterBackups are the flags with which limpet backup reaches the hosts of a cluster. They take orders through their Redis.
type clusterBackups struct {
	redis string
	tls   daemon.RedisTLS
}

func (c *clusterBackups) register(f *flags.Set) {
	f.String(&c.redis, "redis", "", "URL", "the Redis with the rooms, unless a running serve knows it")
	c.tls.Register(f)
}

func (c *clusterBackups) open() (*redisstore.Store, error) {
	if err := c.tls.Check(c.redis); err != nil {
		return nil, err
	}
	tls, err := c.tls.Open(certs.Watch{Log: zerolog.Nop(), What: "redis"})
	if err != nil {
		return nil, err
	}
	redisstore.LogClient(zerolog.Nop()) // its errors are returned too
	return redisstore.New(c.redis, redisstore.Config{TLS: tls})
}

// orderPoll is how often the progress of an order is read.
const orderPoll = 500 * time.Millisecond

// order sends an order, and waits until a host has taken it and isDone accepts the status.
func (c *clusterBackups) order(ctx context.Context, order hosted.Order, isDone func(api.RemoteBackups) bool) (status api.RemoteBackups, err error) {
	store, err := c.open()
	if err != nil {
		return status, err
	}
	defer func() { _ = store.Shut() }() // its calls have returned
	if err := hosted.Send(ctx, store, order); err != nil {
		return status, err
	}
	for sent := time.Now(); retry.Sleep(ctx, orderPoll); {
		var waits bool
		switch status, waits, err = hosted.Progress(ctx, store, order); {
		case err != nil:
			return status, err
		case !waits && isDone(status):
			return status, nil
		case waits && time.Since(sent) > 2*hosted.Patience:
			return status, errors.New("no host is making backups, so the next one that does will carry this out: see limpet ps")
		}
	}
	return status, errors.New("the hosts go on, and limpet ps will show the result")
}

// check implements backup --check.
func (c *clusterBackups) check(ctx context.Context, out io.Writer) error {
	_, _ = fmt.Fprintln(out, "a host restores the newest backup to a temporary directory")
	status, err := c.order(ctx, hosted.Check, func(s api.RemoteBackups) bool { return s.Check != nil && !s.Check.Running })
	if err != nil {
		return err
	}
	return reportCheck(check.Result{Rooms: status.Check.Rooms, Error: status.Check.Error}, out)
}

// takeOver implements backup --take-over.
func (c *clusterBackups) takeOver(ctx context.Context, out io.Writer) error {
	status, err := c.order(ctx, hosted.TakeOver, func(api.RemoteBackups) bool { return true })
	if err == nil {
		_, err = fmt.Fprintf(out, "the hosts take %s over with their next backup\n"+
			"Users whom only the other server has deleted stay here; the log of %s will name them.\n", status.To, status.Host)
	}
	return err
}
