package serve

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/backup"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
	"github.com/limpet-games/limpet/snapshot/redisstore"
)

// restoredState is what settings know about the restore that has filled the data directory.
type restoredState struct {
	testCopy     bool
	lacksGateway bool     // see offsite.Settings
	restoredTo   string   // the original's --backup-to
	restoredURLs []string // the flags for alerts and heartbeats that only the original's settings have set
	muted        []string // the flags that this server ignores
}

// isolate keeps a restored server from speaking for an original that may still run. It follows the parsing of the flags.
func (s *settings) isolate(warn io.Writer) {
	switch {
	case s.testCopy:
		s.backupTo, s.muted = "", offsite.Outward
		_, _ = fmt.Fprintln(warn, "This server is a test copy: it writes to no bucket, and sends no alert or heartbeat.")
	case backup.WithoutCredentials(string(s.backupTo)) == backup.WithoutCredentials(s.restoredTo):
	default: // only the original's bucket can tell whether that still runs
		for _, flag := range s.restoredURLs {
			s.muted = append(s.muted, flag)
			_ = os.Setenv(flags.EnvName(flag), "off") // serve executes itself again; this fails only for invalid names
			_, _ = fmt.Fprintf(warn, "The restored --%s is off, because --backup-to is not the original's. Set it if this server replaces that.\n", flag)
		}
	}
}

// checkGateway keeps a restored cluster from starting with a default gateway, which its players could not reach or log in to.
func (s *settings) checkGateway() error {
	if joinsAsHost := s.given("join") != "" && !s.flags.FromEnv("join"); !s.lacksGateway || s.hasGateway() || joinsAsHost {
		return nil
	}
	return errors.New("the restored backup lacks the settings of the cluster's gateways: give --domain, --tls-cert or --listen, and " +
		"the others that they had, such as --auth-keys and --origins")
}

// variables returns this process's environment and the flags, without those that a copy must not use.
func (s *settings) variables() []string {
	return slices.DeleteFunc(append(os.Environ(), s.flags.Environment()...), func(v string) bool { return isSetting(v, s.muted...) })
}

// rememberOutward makes the destination and the URLs of this run the restored defaults. A copy that has once run without
// those of its original may be a trial, and must not return to them unasked.
func (s *settings) rememberOutward(dir datadir.Dir) error {
	restored, err := offsite.ReadSettings(dir)
	if err != nil {
		return err
	}
	changed := false
	for _, flag := range offsite.Outward {
		value := s.given(flag)
		if flag == "backup-to" {
			value = string(s.backupTo)
		}
		changed = changed || value != restored.Get(flag)
		restored.Set(flag, value)
	}
	if !changed { // the disk may be full
		return nil
	}
	return restored.Write(dir)
}

// leaseWait outlasts the lease of a host that has just crashed.
const leaseWait = 5 * time.Second

// checkRedisIsFree keeps a restored server from changing the rooms of an original that still runs.
func (s *settings) checkRedisIsFree() error {
	return s.withRedis(func(ctx context.Context, store *redisstore.Store) error {
		for began := time.Now(); ; time.Sleep(time.Second) {
			if use, err := store.Use(ctx); err != nil || !use.HasHosts {
				return err
			}
			if time.Since(began) > leaseWait {
				return errors.New("another server is using it: stop that first, or restore a remote backup with --test-copy, which needs no Redis")
			}
		}
	})
}

// hidesOriginal reports whether dir is a copy that commands without --data would find in place of another server.
func hidesOriginal(game string, dir datadir.Dir) bool {
	if !offsite.IsCopy(dir) {
		return false
	}
	found, err := datadir.Find(game, "")
	isOther := found.Dir != "" && found.Dir != dir
	mayReturn := found.Running || dir.Has(datadir.TestCopy)
	return err != nil || (isOther && mayReturn)
}

// describeCalls says how a test copy can still reach other services.
func describeCalls(dir datadir.Dir, say lines) {
	say("The copy runs no task of its original, and its own only with serve --run-tasks. Builds before 0.14 run all, so use a later one.")
	if dir.Has(offsite.GameEnvFile) {
		say.printf("install gives the game the original's variables. If its code calls services outside of tasks, first put test "+
			"credentials into %s.", dir.Path(offsite.GameEnvFile))
	}
}
