package recovery

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"

	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/supervisor"
	"github.com/limpet-games/limpet/internal/ops/backup"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
)

// keepSecrets replaces the backup's secrets with the newest that are known, because the others may have been revoked.
func (p *Plan) keepSecrets(ctx context.Context, own bool, head remote.Last) error {
	trustsHead := !own || p.before.Holds(p.source.head())
	if p.isLater(head) && trustsHead {
		if err := p.takeSecretsOfHead(ctx, head); err != nil {
			return err
		}
	}
	if own {
		if err := p.takeSecrets(p.req.Dir); err != nil {
			return err
		}
	}
	if p.staging.Has(datadir.EarlierSecrets, datadir.Secrets) {
		p.notes.Addf("Tokens and other secrets that were replaced since the backup stay replaced. The backup's are in %s.",
			p.req.Dir.Path(datadir.EarlierSecrets))
	}
	knowsLatest := own || (p.source.Bucket != nil && !p.source.from.HasOwnKey() && !p.hasRun())
	if !knowsLatest && !p.req.TestCopy {
		p.notes.Addf("The tokens and other secrets are from a backup. If you have revoked one since, or banned a user, do so again.")
	}
	return nil
}

// returnLostSecrets gives a server that keeps its store, but has lost its cluster secret, the backup's secrets that it lacks.
// A server that still has that secret may have removed the others on purpose.
func (p *Plan) returnLostSecrets() error {
	if p.req.RoomsOnly || p.req.Dir.Has(datadir.ClusterKey) || !p.staging.Has(datadir.ClusterKey) {
		return nil
	}
	root, err := os.OpenRoot(string(p.req.Dir)) // root must not follow the links of the server's user
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }()
	return backup.EachSecret(os.DirFS(string(p.staging)), func(name string) error {
		if path.Dir(name) != datadir.Secrets || p.req.Dir.Has(name) {
			return nil
		}
		secret, err := os.ReadFile(p.staging.Path(name))
		if err == nil {
			err = root.WriteFile(name, secret, 0o600)
		}
		if err == nil && p.req.UID != os.Geteuid() {
			err = root.Lchown(name, p.req.UID, p.req.GID)
		}
		p.unchanged = false
		p.notes.Addf("The secret %s is back from a backup. If you had revoked it, replace it.", display.Printable(name))
		return err
	})
}

// ensureClusterKey gives a secret to a cluster that has run on loopback without one, because every data directory has one.
func (p *Plan) ensureClusterKey() error {
	if p.staging.Has(datadir.ClusterKey) || !p.staging.Has(offsite.SettingsFile) {
		return nil
	}
	return supervisor.EnsureSecret(p.staging.Path(datadir.ClusterKey))
}

// takeSecretsOfHead takes the secrets of a later remote backup, and its settings, which have secrets too.
func (p *Plan) takeSecretsOfHead(ctx context.Context, head remote.Last) error {
	later := datadir.Dir(p.staging.Path("later"))
	defer func() { _ = os.RemoveAll(string(later)) }()
	if err := p.downloadSecrets(ctx, head.Manifest, later); err != nil { // its damage may be the reason for this restore
		p.notes.Addf("Tokens and other secrets that you have revoked may be back, because the newest backup is unreadable: %v", err)
		return nil
	}
	if p.isCarried && !backup.Related(later, p.staging) {
		return nil
	}
	if err := p.takeSecrets(later); err != nil || p.isCarried {
		return err
	}
	files, err := os.ReadDir(later.Path(datadir.RestoredSettings))
	for _, f := range files {
		err = errors.Join(err, p.take(os.DirFS(string(later)), path.Join(datadir.RestoredSettings, f.Name())))
	}
	return err
}

// takeSecrets takes the secrets and certificates of a directory, and names the secrets that only the backup has.
func (p *Plan) takeSecrets(from datadir.Dir) error {
	root, err := os.OpenRoot(string(from)) // root must not follow the links of the server's user
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }()
	p.noteRollback(root.FS())
	grantsAccess := func(name string) bool {
		return !slices.Contains([]string{datadir.BuildRecord, datadir.BackupKey, datadir.BackupURL}, name)
	}
	err = backup.EachSecret(root.FS(), func(name string) error {
		if !grantsAccess(name) {
			return nil
		}
		return p.take(root.FS(), name)
	})
	if err != nil {
		return err
	}
	return backup.EachSecret(os.DirFS(string(p.staging)), func(name string) error {
		info, err := root.Lstat(name)
		isGone := err != nil || !info.Mode().IsRegular() || info.Size() == 0
		if isGone && grantsAccess(name) && path.Dir(name) == datadir.Secrets {
			p.notes.Addf("The secret %s is back from a backup. If you had revoked it, replace it.", display.Printable(name))
		}
		return nil
	})
}

// take replaces a file of the backup with its later version, unless that is lost. The backup's own is kept, in case the change
// was the mistake.
func (p *Plan) take(from fs.FS, name string) error {
	later, err := fs.ReadFile(from, name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil || len(later) == 0 {
		return err
	}
	earlier, err := os.ReadFile(p.staging.Path(name))
	differs := err == nil && !bytes.Equal(earlier, later)
	isSecret := name != datadir.ServerID && name != datadir.BackupURL
	if differs && isSecret && !p.staging.Has(datadir.EarlierSecrets, name) {
		if err := backup.CreateFile(p.staging.Path(datadir.EarlierSecrets, name), bytes.NewReader(earlier)); err != nil {
			return err
		}
	}
	return errors.Join(os.RemoveAll(p.staging.Path(name)), backup.CreateFile(p.staging.Path(name), bytes.NewReader(later)))
}

// keepDestination gives an unpacked backup file the key and the destination of the data that it replaces. They may be
// newer than the file.
func (p *Plan) keepDestination() error {
	if !p.req.Dir.Has(datadir.BackupKey) || p.replacesTestCopy() {
		return nil
	}
	root, err := os.OpenRoot(string(p.req.Dir)) // root must not follow the links of the server's user
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }()
	return errors.Join(p.take(root.FS(), datadir.BackupKey), p.take(root.FS(), datadir.BackupURL))
}
