package health

import (
	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// The conditions of remote backups.
var (
	RemoteBackupsFail = condition(byAll, api.Warning, "remote_backups_fail", Condition{
		Title: "Remote backups are failing or late", Runbook: "LimpetBackupsFail", causes: []*Condition{StoreSilent},
		Do: "Check the bucket's address, credentials and quota, or the directory's free space. The server retries by itself, " +
			"and players are not affected."})
	BackupCheckFails = condition(byAll, api.Warning, "backup_check_fails", Condition{
		Title: "The newest remote backup has failed its check, so a restore may fail too", Runbook: "LimpetBackupsFail",
		Do: "Fix the cause in the details, and run limpet backup --check. The server replaces damaged objects by itself."})
	SettingDoubtful = condition(byGateways, api.Hint, "setting_doubtful", Condition{
		Title: "A setting may not do what you intend",
		Do:    "Change it as the details say, with limpet install or at the next start."})
	BucketTaken = condition(byGateways, api.Warning, "bucket_taken", Condition{
		Title: "Another server backs up to this bucket, so this one does not", Runbook: "LimpetBackupsFail",
		Do: "Stop the server that is outdated. If this one is right, run limpet backup --take-over, or give --backup-to another path."})
	BucketOfOtherStore = condition(byHosts, api.Warning, "bucket_of_other_store", Condition{
		Title: "The newest backup in the bucket is not of this Redis, so the hosts make none", Runbook: "LimpetBackupsFail",
		Do: "If Redis has lost its data, restore that backup. If this Redis is right, stop any other server that uses the bucket and run " +
			"the game's executable with backup --take-over --redis URL, or give --backup-to another path."})
	NoBackups = condition(byComparison, api.Hint, "no_backups", Condition{
		Title: "Limpet makes no backups of this cluster",
		Do:    "Unless you back up Redis yourself, start the hosts with --backup-to and --backup-key."})
	BackupKeyUnsaved = condition(byGateways, api.Warning, "backup_key_unsaved", Condition{
		Title: "The key of the remote backups exists only on this machine", Runbook: "LimpetBackupsFail",
		Do: "Run limpet backup --print-key, and keep the key elsewhere, as in a password manager."})
)

// checkBackupsAreMade finds a cluster on Redis in which no host makes backups. Hosts of release 0.12.0 report nothing.
func (j *verdict) checkBackupsAreMade() {
	couldMake := false
	for _, n := range j.reporting {
		switch b := n.report.Backups; {
		case b != nil && b.Remote != nil:
			return
		case b != nil && n.Role == directory.RoleHost:
			couldMake = true
		}
	}
	if couldMake {
		j.add(NoBackups.On("", ""))
	}
}

func checkRemoteBackups(l *Findings, b *api.RemoteBackups) {
	last := lastBackup(b.AgeMS)
	if b.Unlisted {
		last = "its backups could not be listed yet"
	}
	switch {
	case b.OtherServer && b.Host != "":
		l.Found(BucketOfOtherStore, b.Error)
		return
	case b.OtherServer && b.NoHeartbeat:
		l.Found(BucketTaken, b.Error+"; this one sends no heartbeat either")
		return
	case b.OtherServer:
		l.Found(BucketTaken, b.Error)
		return
	case b.Check != nil && b.Check.WrongKey: // after a restart, that fails the uploads too
		l.Found(BackupCheckFails, b.Check.Error)
		return
	case b.Error != "":
		l.Found(RemoteBackupsFail, b.Error+"; "+last)
	case b.Overdue:
		l.Found(RemoteBackupsFail, "the upload to "+b.To+" is slow; "+last)
	case b.Check != nil && b.Check.Error != "":
		l.Found(BackupCheckFails, b.Check.Error)
	}
	if b.KeyUnsaved {
		l.Found(BackupKeyUnsaved, "the backups in "+b.To+" cannot be restored without it")
	}
}
