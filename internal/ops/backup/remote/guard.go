package remote

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/snapshot/storeloss"
)

// Guard stands between a store and its backups. A backup of a store that is behind would be the newest, which a restore takes, and
// would make the whole ones expire.
type Guard interface {
	// Check returns the store's stamp, or an error if the store is behind the newest backup, or awaits a restore.
	Check(ctx context.Context, newest storeloss.Backup) (storeloss.Stamp, error)
	// Stamp is called once the store has been read, with the result of Check. It returns the stamp that the store has now.
	Stamp(ctx context.Context, checked storeloss.Stamp) (storeloss.Stamp, error)
}

func (a *attempt) checkStore(ctx context.Context) (err error) {
	if a.cfg.Guard != nil {
		a.stamp, err = a.cfg.Guard.Check(ctx, a.newest)
	}
	return err
}

func (a *attempt) stampStore(ctx context.Context) (err error) {
	if a.cfg.Guard != nil {
		a.stamp, err = a.cfg.Guard.Stamp(ctx, a.stamp)
	}
	return err
}

// Lineage has the [Manifest.Identity] of a server, and those of the servers from which it was restored or copied.
type Lineage []string

// LineageIn returns the lineage in the contents of a [datadir.ServerID].
func LineageIn(text string) (all Lineage) {
	for ; text != ""; _, text, _ = strings.Cut(text, "\n") {
		all = append(all, FileOf(datadir.ServerID, []byte(text)).Version)
	}
	return all
}

// LineageOf returns the lineage of the server with a data directory. One without an identity has none.
func LineageOf(dir datadir.Dir) Lineage {
	text, _ := os.ReadFile(dir.Path(datadir.ServerID)) // serve reports that
	return LineageIn(string(text))
}

func (r Repository) describe(id ID, m Manifest, own Lineage) storeloss.Backup {
	b := storeloss.Backup{Place: r.Bucket.String(), Time: id.Time, Stamp: m.Stamp, Own: slices.Contains(own, m.Identity())}
	if m.OfRedis != nil {
		b.Store, b.Import = m.OfRedis.Origin.Store, m.OfRedis.Origin.Import
	}
	return b
}

// Newest describes the newest readable backup. If there is none, as with a wrong key, only its time is known.
func (r Repository) Newest(ctx context.Context, own Lineage) (storeloss.Backup, error) {
	all, err := List(ctx, r.Bucket)
	if isNew := errors.Is(err, fs.ErrNotExist); isNew || err == nil && len(all) == 0 {
		return storeloss.Backup{}, nil
	}
	if err != nil {
		return storeloss.Backup{}, err
	}
	const tried = 5 // with a wrong key, none is readable
	count, oldest := len(all), all[0].Time
	all = all[max(0, len(all)-tried):]
	i, m, err := r.findManifest(ctx, all, func(Manifest) bool { return true })
	if err != nil {
		return storeloss.Backup{}, err
	}
	if i < 0 {
		i = len(all) - 1
	}
	b := r.describe(all[i], m, own)
	b.Count, b.Oldest = count, oldest
	return b, nil
}
