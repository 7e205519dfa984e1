package offsite

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/access"
	"github.com/limpet-games/limpet/internal/ops/backup"
	"github.com/limpet-games/limpet/internal/ops/backup/mirror"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
	"github.com/limpet-games/limpet/internal/ops/deletion"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/storedump"
	"github.com/limpet-games/limpet/snapshot/storeloss"
)

// Redis is what backups need of a store that is not the embedded one.
type Redis interface {
	storedump.Live
	storeloss.Store
	storeloss.Identified
}

const (
	// StateTable is the table in Redis that says who makes its backups. No backup includes it, so a restored store is a new one.
	StateTable = "backups"
	// IdentityRow has the [datadir.ServerID] with which that Redis is backed up, so that a cluster can continue the bucket of serve.
	IdentityRow = "identity"

	// mirrorDir has the SQLite copy of Redis.
	mirrorDir = datadir.Remote + "/mirror"
)

// redisCopy is the mirror of a Redis.
type redisCopy struct {
	*mirror.Mirror
	from Redis
}

func newRedisCopy(from Redis, dir string, log zerolog.Logger) *redisCopy {
	omit := storedump.Part{Kind: storedump.TablePart, Name: StateTable}
	return &redisCopy{mirror.New(mirror.Config{From: from, Dir: dir, Omit: omit, Log: log}), from}
}

// refresh implements [remote.Config.Refresh].
func (c *redisCopy) refresh(ctx context.Context) (cut backup.Cut, err error) {
	before, err := originOf(ctx, c.from)
	if err != nil {
		return cut, err
	}
	if cut, err = c.Refresh(ctx); err != nil {
		return cut, err
	}
	if cut.Origin, err = originOf(ctx, c.from); err == nil && cut.Origin != before {
		err = errors.New("the Redis has lost data or was restored while it was copied")
	}
	return cut, err
}

func originOf(ctx context.Context, store Redis) (backup.Origin, error) {
	mark, imported, err := store.Identify(ctx)
	if err != nil {
		return backup.Origin{}, fmt.Errorf("copy from Redis: %w", err)
	}
	_, err = checkNoLoss(ctx, store)
	return backup.Origin{Store: storeloss.ID(mark), Import: imported}, err
}

// redisLasting provides the bans and the records of deleted users in Redis.
type redisLasting struct {
	store     Redis
	deletions []byte // the last records
}

// files returns none without Redis.
func (r *redisLasting) files(ctx context.Context) ([]remote.File, error) {
	if r.store == nil {
		return nil, nil
	}
	files, err := r.read(ctx)
	if err != nil {
		return nil, fmt.Errorf("copy from Redis: %w", err)
	}
	return files, nil
}

// read first gives Redis those records back that it has lost, as by a restore.
func (r *redisLasting) read(ctx context.Context) ([]remote.File, error) {
	if _, err := deletion.Merge(ctx, r.store, r.deletions); err != nil {
		return nil, err
	}
	records, err := deletion.Export(ctx, r.store)
	if err == nil { // Redis may have lost records since the merge
		records, err = deletion.Join(r.deletions, records)
	}
	if err != nil {
		return nil, err
	}
	r.deletions = records
	bans, err := access.Export(ctx, r.store)
	return []remote.File{remote.FileOf(remote.DeletionsFile, records), remote.FileOf(remote.BansFile, bans)}, err
}

// recordIdentity writes the IdentityRow of a server, which has just found the bucket to be its own.
func recordIdentity(ctx context.Context, store snapshot.Tables, dir datadir.Dir) error {
	identity, err := os.ReadFile(dir.Path(datadir.ServerID))
	if errors.Is(err, os.ErrNotExist) { // serve has reported that
		return nil
	}
	if err != nil {
		return err
	}
	table, err := store.Table(ctx, StateTable, 0)
	if err == nil && string(table.Rows[IdentityRow]) != string(identity) {
		err = ChangeState(ctx, store, table.Revision, map[string][]byte{IdentityRow: identity})
	}
	if err != nil {
		return fmt.Errorf("record the backups in Redis: %w", err)
	}
	return nil
}

// ChangeState changes rows of [StateTable], unless that has changed since a revision. It works on a full Redis, where a backup
// matters most: that accepts any change of a table that deletes a row, even one that does not exist.
func ChangeState(ctx context.Context, store snapshot.Tables, revision uint64, rows map[string][]byte) error {
	all := map[string][]byte{"none": nil}
	maps.Copy(all, rows)
	return store.ChangeTable(ctx, StateTable, revision, revision+1, all)
}
