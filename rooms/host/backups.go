package host

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/program/roomd"
	"github.com/limpet-games/limpet/snapshot"
)

// backupFlags configure the remote backups of a cluster on Redis.
type backupFlags struct {
	roomd.BackupConfig
	running     roomd.Backups // set by start; nil without backups
	restoreArgs string        // for the advice after a loss of the store
}

func (b *backupFlags) register(f *flags.Set) {
	const day = 24 * time.Hour
	f.String(&b.To, "backup-to", "", "URL", "with Redis, bucket or shared directory that gets an encrypted backup every minute, "+
		"as for serve; one of the hosts that have this flag makes them")
	f.String(&b.Key, "backup-key", "", "FILE", "key for --backup-to, or a file with it; the same on all hosts; the game's "+
		"command backup --new-key makes one")
	f.Duration(&b.Every, "backup-every", time.Minute, 0, 365*day, "time between those backups, if it is less than a minute")
	f.Duration(&b.Keep, "backup-keep", 7*day, time.Second, 3650*day, "how far back those backups reach")
	f.String(&b.Dir, "backup-dir", "", "DIR", "where the host that makes them keeps a copy of the store; if empty, in the "+
		"temporary directory")
}

func (b *backupFlags) isOn() bool { return b.To != "" && b.To != "off" }

// check rejects settings with which the host would make no backups, although it was asked to.
func (b *backupFlags) check(store storeFlags) error {
	switch {
	case !b.isOn():
		return nil
	case store.redis == "":
		return errors.New("--backup-to requires --redis: on one machine, give it to serve")
	case b.Key == "":
		return errors.New("--backup-to requires --backup-key: use the key of the bucket's backups, or make one with " +
			"the game's command backup --new-key")
	case roomd.NewBackups == nil:
		return errors.New("--backup-to requires an executable from limpet build")
	}
	return nil
}

// startBackups adds the backups to the process. Call it before the rooms are added, so that the last backup has their last saves.
func (s *settings) startBackups(p *daemon.Wiring, cluster *daemon.Cluster, store snapshot.Store, isHeld func() bool) (err error) {
	b := &s.backups
	if !b.isOn() || s.host.Isolated != nil { // the host of an isolated kind leaves them to its parent
		return nil
	}
	b.restoreArgs = restoreArgs(s.flags, b.To)
	b.Node, b.Store, b.Flags, b.Log, b.IsHeld, b.Gateway = cluster.ID, store, s.flags, p.Log, isHeld, cluster.GatewaySettings
	if b.running, err = roomd.NewBackups(b.BackupConfig); err != nil {
		return daemon.BadSetting(err)
	}
	p.Metrics.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "limpet_backup_remote_last_seconds", Help: "Instant of the last remote backup, as Unix time in seconds, or 0.",
	}, func() float64 { return float64(max(0, b.running.Status().Last.Unix())) }))
	p.Parts.Add("remote backups", func(ctx context.Context) error {
		b.running.Run(ctx)
		return nil
	})
	return nil
}

// backupStatus describes the backups. It is nil if hosts are not the ones to make any.
func (s *settings) backupStatus() *api.Backups {
	b := &s.backups
	isSupervised := os.Getenv(flags.ServeDataVariable) != "" || os.Getenv(flags.DevNodeVariable) != ""
	switch {
	case b.running == nil && (s.store.redis == "" || isSupervised):
		return nil
	case b.running == nil:
		return &api.Backups{}
	}
	return &api.Backups{Remote: new(b.running.Status())}
}

// bucketSecrets matches the credentials and the token in a value of --backup-to.
var bucketSecrets = regexp.MustCompile(`(://).*(@)|([?&]token=)[^&]*`)

// restoreArgs returns the arguments that restore needs to find a host's backups and its Redis, with secrets masked. It leaves out
// what the host has from variables, because restore reads those too, or finds them in the installed settings.
func restoreArgs(f *flags.Set, to string) string {
	given := f.Given()
	given["backup-to"] = bucketSecrets.ReplaceAllString(to, "$1$3***$2")
	var words []string
	for _, name := range []string{"backup-to", "backup-key", "redis", "redis-ca", "redis-cert", "redis-key"} {
		value := given[name]
		if value == "" || f.FromEnv(name) {
			continue
		}
		isPath := value != "***" && !strings.Contains(value, "://")
		if abs, err := filepath.Abs(value); isPath && err == nil {
			value = abs
		}
		if name != "backup-to" {
			words = append(words, "--"+name)
		}
		words = append(words, value)
	}
	if words != nil { // restore cannot see that this machine is set up
		words = append(words, "--rooms-only")
	}
	return display.Command(words...)
}
