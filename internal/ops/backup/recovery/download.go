package recovery

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path"
	"strings"

	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/supervisor"
	"github.com/limpet-games/limpet/internal/ops/backup"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
)

// download unpacks a remote backup.
func (p *Plan) download(ctx context.Context) error {
	m, err := p.source.Manifest(ctx, p.Backup)
	if err != nil {
		return err
	}
	if m.Server != offsite.ServerName(p.req.Dir) && !p.req.RoomsOnly {
		p.notes.Addf("This backup was made by %s.", display.Printable(m.Server))
	}
	p.made = origin{server: m.Server, time: p.Backup.Time, stamp: m.Stamp}
	if err := p.downloadSecrets(ctx, m, p.staging); err != nil {
		return err
	}
	if err := p.unpackRooms(ctx, m); err != nil {
		return err
	}
	if len(m.Damaged) > 0 {
		p.notes.Addf("The store was damaged, so this backup has an earlier state, or none, of: %s", display.Printable(strings.Join(m.Damaged, ", ")))
	}
	if p.req.RoomsOnly {
		return nil
	}
	if err := p.unpackBuild(ctx, m); err != nil {
		return err
	}
	if usual, _ := datadir.Default(p.req.Game); p.req.Dir != usual && p.req.Dir != datadir.System(p.req.Game) {
		p.onServe.Addf("Pass --data %s to install or serve, so that it uses the restored data.", p.req.Dir)
	}
	if p.isCarried {
		p.Backup = remote.ID{} // it means nothing in the server's bucket
		return errors.Join(os.MkdirAll(p.staging.Path(datadir.Secrets), 0o700), p.keepDestination())
	}
	if err := supervisor.WriteFile(p.staging.Path(datadir.BackupURL), []byte(p.source.from+"\n")); err != nil {
		return err
	}
	return supervisor.WriteFile(p.staging.Path(datadir.BackupKey), []byte(p.source.Key.Text()+"\n"))
}

// downloadSecrets downloads a backup's secrets, certificates and settings.
func (p *Plan) downloadSecrets(ctx context.Context, m remote.Manifest, to datadir.Dir) error {
	var names []string
	for name := range m.Files {
		if backup.IsSecret(name) || path.Dir(name) == datadir.RestoredSettings {
			names = append(names, name)
		}
	}
	return p.source.RestoreFiles(ctx, m, string(to), names)
}

func (p *Plan) hasRun() bool { return p.req.Dir.Has(datadir.StateFile) }

// unpackBuild downloads the backup's build, unless it is this executable. The data is worth restoring without it.
func (p *Plan) unpackBuild(ctx context.Context, m remote.Manifest) error {
	version := cmp.Or(m.Files[offsite.BuildFile].Version, m.Pending[offsite.BuildFile])
	if p.req.Build == version || version == "" {
		if !p.hasRun() && !p.req.TestCopy {
			p.onServe.Addf("Start the server with %s install, or with serve.", p.req.Command)
		}
		return nil
	}
	m, err := p.source.WithPending(ctx, m, p.source.backups)
	if err != nil {
		return err
	}
	if _, ok := m.Files[offsite.BuildFile]; !ok {
		p.notes.Addf("The server ran another build than this one, %s, which had not been uploaded yet.", display.Printable(version))
		return nil
	}
	err = p.source.RestoreFiles(ctx, m, p.staging.Path(datadir.RestoredBuild), []string{offsite.BuildFile})
	if damage, ok := errors.AsType[*remote.DamageError](err); ok {
		p.notes.Addf("The server ran another build than this one, which is lost: %v", damage)
		return nil
	}
	if err != nil {
		return err
	}
	install := "install"
	if p.hasRun() {
		install += " --force"
	}
	p.onServe.Addf("The server ran another build than this one. Start that with %s %s, or with serve.", p.req.Dir.Path(datadir.RestoredBuild, p.req.Game), install)
	downloaded := p.staging.Path(datadir.RestoredBuild, offsite.BuildFile)
	return errors.Join(os.Chmod(downloaded, 0o700), os.Rename(downloaded, p.staging.Path(datadir.RestoredBuild, p.req.Game)))
}

// unpackRooms restores the store.
func (p *Plan) unpackRooms(ctx context.Context, m remote.Manifest) error {
	if cut := m.OfRedis; cut != nil && cut.Caveat() != "" {
		p.notes.Addf("%s", display.Printable(cut.Caveat()))
	}
	return p.source.RestoreStore(ctx, m, p.staging.Path(datadir.Store))
}
