package roomd

import (
	"context"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/storeloss"
)

// NewBackups returns a host's part in the remote backups of its cluster. Package serve sets it, so that only the executables
// of limpet build contain the libraries for buckets and encryption. It is nil in others.
var NewBackups func(BackupConfig) (Backups, error)

// NewestBackup describes the newest backup in the bucket of a host, or of the serve above it. Package serve sets it too. It needs
// only To, Key, ServeDir and Store.
var NewestBackup func(context.Context, BackupConfig) (storeloss.Backup, error)

// BackupConfig has the flags of a host's remote backups, and what those need of the host.
type BackupConfig struct {
	To, Key, Dir string
	Every, Keep  time.Duration
	ServeDir     string // the data directory of the serve that makes the backups instead, if any

	Node  directory.NodeID
	Store snapshot.Store // without checkpoint keys, because data is backed up as it is stored
	Flags *flags.Set     // all of the host's
	Log   zerolog.Logger
	// IsHeld reports whether the host may not run rooms yet, because its build is not accepted.
	IsHeld func() bool
	// Gateway asks a gateway of the cluster for its settings.
	Gateway func(context.Context) (daemon.GatewaySettings, error)
}

// Backups makes the backups of a cluster while its host is the elected one.
type Backups interface {
	// Run returns when ctx is done. Failures go to the log and to Status.
	Run(ctx context.Context)
	// Status describes the backups, whichever host makes them. It is safe for concurrent use.
	Status() api.RemoteBackups
}
