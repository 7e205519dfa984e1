package remote

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"slices"

	"github.com/limpet-games/limpet/internal/ops/backup"
	"github.com/limpet-games/limpet/internal/ops/deletion"
	"github.com/limpet-games/limpet/snapshot"
)

// These files have a [backup.Lasting]. The layers have that too, but the restore of an earlier backup must not depend on the
// layers of the newest.
const (
	DeletionsFile = "deletions.json"
	BansFile      = "bans.json" // since release 0.12.0
)

// lastingFiles returns those files for the store. If a part is unreadable, its last file stays.
func (a *attempt) lastingFiles(ctx context.Context) (files []File) {
	if a.cfg.Redis != nil { // see Config.Files
		return nil
	}
	l, err := backup.ReadLasting(ctx, a.cfg.Store)
	if err != nil {
		a.cfg.Log.Error().Err(err).Msg("backups keep the last readable bans and records of deleted users")
		a.chain.addDamaged([]string{"the bans or the records of deleted users"})
	}
	add := func(name string, data []byte) {
		if len(data) > 0 {
			files = append(files, FileOf(name, data))
		} else if last, ok := a.files[name]; ok && err != nil {
			files = append(files, File{Name: name, Version: last.Version})
		}
	}
	add(DeletionsFile, l.Deletions)
	add(BansFile, l.Bans)
	return files
}

// recallDeletions gives the store the head's records of deleted users, which it lacks if it has gone back in time. Those of
// another server are only logged: that may have been a trial, and a deletion cannot be taken back.
func (a *attempt) recallDeletions(ctx context.Context) error {
	all, err := List(ctx, a.cfg.Bucket)
	if err != nil {
		return err
	}
	last, err := a.cfg.LastOf(ctx, all, a.head.Generation)
	if isDamage(err) {
		a.cfg.Log.Error().Err(err).Msg("the bucket's latest records of deleted users are unreadable")
	} else if err != nil {
		return err
	}
	bySource := a.claim.Source != "" && a.claim.Source == last.Manifest.Identity()
	isOwn := a.claim.knows(a.head) || bySource
	use := func(store snapshot.Tables) error {
		if isOwn {
			_, err := deletion.Merge(ctx, store, last.Deletions)
			return err
		}
		users, err := deletion.Unknown(ctx, store, last.Deletions)
		for _, user := range users {
			a.cfg.Log.Warn().Str("user", user).Str("server", last.Manifest.Server).Msg("another server has deleted a user, who stays on this one")
		}
		return err
	}
	switch {
	case len(last.Deletions) == 0:
		err = nil
	case a.cfg.Redis != nil:
		err = use(a.cfg.Redis)
	default:
		err = backup.WithTables(ctx, a.cfg.Store, use)
	}
	a.recalled = err == nil
	return err
}

// Last is the last backup of a generation, all of whose backups are of one server.
type Last struct {
	ID       ID
	Manifest Manifest
	backup.Lasting
}

// LastOf reads the last readable backup of a generation, or returns the zero value. The error is a [*DamageError] if it had
// to pass over later ones.
func (r Repository) LastOf(ctx context.Context, all []ID, generation int) (Last, error) {
	var damage error
	for _, id := range slices.Backward(all) {
		if id.Generation != generation {
			continue
		}
		last, err := r.readLast(ctx, id)
		if !isDamage(err) {
			return last, cmp.Or(err, damage)
		}
		damage = err
	}
	return Last{}, damage
}

func (r Repository) readLast(ctx context.Context, id ID) (l Last, err error) {
	l.ID = id
	if l.Manifest, err = r.Manifest(ctx, id); err != nil {
		return Last{}, err
	}
	if l.Deletions, err = r.readFile(ctx, l.Manifest, DeletionsFile); err != nil {
		return Last{}, err
	}
	if l.Bans, err = r.readFile(ctx, l.Manifest, BansFile); isDamage(err) { // the deletions must not go back with them
		return l, nil
	}
	return l, err
}

// NewestFile returns a small file of the newest backup whose manifest is readable. It is nil if that lacks the file, or if the
// file is damaged.
func (r Repository) NewestFile(ctx context.Context, name string) ([]byte, error) {
	all, err := List(ctx, r.Bucket)
	if err != nil {
		return nil, err
	}
	_, m, err := r.findManifest(ctx, all, func(Manifest) bool { return true })
	if err != nil {
		return nil, err
	}
	data, err := r.readFile(ctx, m, name)
	if isDamage(err) {
		return nil, nil
	}
	return data, err
}

// readFile returns a small file of a backup, or nil if there is none.
func (r Repository) readFile(ctx context.Context, m Manifest, name string) (data []byte, err error) {
	file, ok := m.Files[name]
	if !ok {
		return nil, nil
	}
	var sealed bytes.Buffer
	if err := file.copyTo(ctx, r.Bucket, &sealed); err != nil {
		return nil, err
	}
	err = r.Key.unseal(&sealed, func(plain io.Reader) (err error) {
		data, err = io.ReadAll(plain)
		return err
	})
	return data, err
}
