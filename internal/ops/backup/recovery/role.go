package recovery

import (
	"errors"
	"os"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/backup"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
)

func (p *Plan) replacesTestCopy() bool { return p.req.Dir.Has(datadir.TestCopy) }

// replacesOwnData reports whether a server is going back in time, so that the data directory has the present state of the
// backup's world. Otherwise that is new, a trial, outdated, or another game's.
func (p *Plan) replacesOwnData() bool {
	switch dir := p.req.Dir; {
	case p.req.TestCopy, p.replacesTestCopy(), p.before.Copied() && dir.Has(datadir.BackupURL):
		return false
	case p.made.identity != "" && p.made.identity == remote.IdentityOf(dir):
		return true
	case !p.isCarried:
		return p.before.Holds(p.source.head())
	default:
		return p.before.Role() == remote.Original && backup.Related(dir, p.staging)
	}
}

// assignRole decides whether the restored server speaks for the game.
func (p *Plan) assignRole(own bool) error {
	standing, dir := p.before, p.staging.Path(datadir.Remote)
	if !own {
		standing = remote.Standing{}
		if err := backup.RenewIdentity(p.staging); err != nil {
			return err
		}
	}
	keepsItsBucket := p.isCarried && (own || p.req.Dir.Has(datadir.BackupURL))
	switch {
	case p.req.TestCopy:
		p.notes.Addf("This is a test copy, and stays one: it writes to no bucket, and sends no alert or heartbeat.")
		return errors.Join(os.RemoveAll(p.staging.Path(datadir.BackupURL)), backup.CreateFile(p.staging.Path(datadir.TestCopy), strings.NewReader("")))
	case keepsItsBucket:
		return nil
	case !p.staging.Has(datadir.BackupURL):
		return os.Mkdir(dir, 0o700) // which ends an earlier role
	case !standing.Holds(p.source.head()):
		p.onServe.Addf("This server takes over the backups, the alerts and the heartbeat about two minutes after its start, unless " +
			"the original makes another backup. To practice a restore, use --test-copy.")
	}
	return standing.Inherit(dir, p.source.head(), p.made.identity)
}

// ofOriginal lists the settings that name the original's store and addresses.
var ofOriginal = []string{
	"redis-ca", "redis-cert", "redis-key", "join", "ops", "listen", "listen-http", "domain", "canonical-host", "tls-cert", "tls-key",
	"acme-email", "acme-directory", "acme-ca", "acme-profile", "acme-eab-file",
}

// adaptSettings makes the settings of a remote backup the server's defaults. An original that has run here keeps its own.
func (p *Plan) adaptSettings() error {
	s, err := offsite.ReadSettings(p.staging)
	if err != nil {
		return err
	}
	if s.Game != p.req.Game {
		p.notes.Addf("This backup is of a game named %s, not %s.", display.Printable(s.Game), p.req.Game)
	}
	key, err := offsite.KeyOf(p.req.Dir)
	sameKey := err == nil && key.Text() == p.source.Key.Text()
	wasCopy := p.replacesTestCopy() || p.before.Role() == remote.Copy
	s.Set("redis", p.redis.URL)
	switch {
	case p.req.TestCopy:
		for _, flag := range slices.Concat(offsite.Outward, ofOriginal) {
			s.Set(flag, "")
		}
		s.LacksGateway = false
		p.notes.Addf("serve and install now default to the backup's settings, but listen on 127.0.0.1:8080, and use the embedded store.")
	case (sameKey || p.isCarried) && p.hasRun() && !wasCopy:
		return os.RemoveAll(p.staging.Path(datadir.RestoredSettings))
	case p.isCarried:
		p.onServe.Addf("serve and install now default to the backup's settings, except for --backup-to.")
	default:
		s.Set("backup-to", string(p.source.from))
		p.onServe.Addf("serve and install now default to the backup's settings, and go on backing up to %s.", p.source.Bucket)
	}
	if s.LacksGateway {
		p.onServe.Addf("This backup lacks the settings of the cluster's gateways, as those of release 0.14.0 do. Give install or serve " +
			"the domain, the certificates and the login keys again. Give install --join too, unless the game is to run on this machine alone.")
	}
	if seeds := s.Get("join"); seeds != "" {
		p.onServe.Addf("install joins the cluster at %s. If none of those is this machine, or still runs, give it --join with this "+
			"machine's address first. serve runs the game on this machine alone.", display.Printable(seeds))
	}
	return s.Write(p.staging)
}
