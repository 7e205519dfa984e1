package health

import (
	"fmt"
	"strings"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// The conditions of backups.
var (
	BackupsFail = condition(byAll, api.Warning, "backups_fail", Condition{
		Title: "Backups are failing or late", Runbook: "LimpetBackupsFail", causes: []*Condition{StoreSilent, StoreAwaitsRestore},
		Do: "Fix the cause in the details, which may be the bucket's address, credentials or quota, or the directory's free space. " +
			"The server retries by itself."})
	BackupCheckFails = condition(byAll, api.Warning, "backup_check_fails", Condition{
		Title: "The newest backup has failed its check, so a restore may fail too", Runbook: "LimpetBackupsFail",
		Do: "Fix the cause in the details, and run limpet backup --check. The server replaces damaged objects by itself."})
	BackupsTooLarge = condition(byGateways, api.Warning, "backups_too_large", Condition{
		Title: "Backups are too large for their limit: only the newest are kept", Runbook: "LimpetBackupsFail",
		Do: "Raise --backup-limit, free some disk space, or set --backup-to and --backup-key."})
	BackupsThinned = condition(byGateways, api.Hint, "backups_thinned", Condition{
		Title: "The oldest backups are removed early, for lack of space", Runbook: "LimpetBackupsFail",
		Do: "To keep them, raise --backup-limit, free some disk space, or set --backup-to and --backup-key. Otherwise lower --backup-keep."})
	SettingDoubtful = condition(byGateways, api.Hint, "setting_doubtful", Condition{
		Title: "A setting may not do what you intend",
		Do:    "Change it as the details say, with limpet install or at the next start."})
	BucketTaken = condition(byGateways, api.Warning, "bucket_taken", Condition{
		Title: "Another server backs up to this bucket, so this one does not", Runbook: "LimpetBackupsFail",
		Do: "Stop the server that is outdated. If this one is right, run limpet backup --take-over, or give --backup-to another path."})
	BucketOfOtherStore = condition(byHosts, api.Warning, "bucket_of_other_store", Condition{
		Title: "The newest backup in the bucket is not of this Redis, so the hosts make none", Runbook: "LimpetBackupsFail",
		causes: []*Condition{StoreAwaitsRestore},
		Do: "If this Redis is right, stop any other server that uses the bucket and run " +
			"the game's executable with backup --take-over --redis URL, or give --backup-to another path."})
	NoBackups = condition(byComparison, api.Hint, "no_backups", Condition{
		Title: "Limpet makes no backups of this cluster",
		Do:    "Unless you back up Redis yourself, start the hosts with --backup-to and --backup-key."})
	BackupKeyUnsaved = condition(byGateways, api.Warning, "backup_key_unsaved", Condition{
		Title: "The key of the remote backups exists only on this machine", Runbook: "LimpetBackupsFail",
		Do: "Run limpet backup --print-key, and keep the key elsewhere, as in a password manager."})
)

// checkBackupsAreMade finds a cluster on Redis in which no host makes backups.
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

// backupsResume is how long after a restore the status of the backups may still describe the lost store. The hosts first
// elect one to make them.
const backupsResume = 15 * time.Second

// CheckBackups adds the problems of backups. b is nil if the node knows of none.
func CheckBackups(l *Findings, b *api.Backups) {
	if b != nil && len(b.Doubts) > 0 {
		l.Found(SettingDoubtful, strings.Join(b.Doubts, "; "))
	}
	if b != nil && b.Remote != nil && time.Since(l.Restored) >= backupsResume {
		checkBackupsWork(l, b.Remote)
		checkBackupsFit(l, b.Remote)
	}
}

func checkBackupsFit(l *Findings, b *api.RemoteBackups) {
	if !b.Thinned {
		return
	}
	problem := BackupsThinned
	if b.Last.Sub(b.Oldest) < time.Hour {
		problem = BackupsTooLarge
	}
	l.Found(problem, fmt.Sprintf("%s use %s, and the limit is %s", plural(b.Count, "backup"), display.Bytes(b.Bytes), display.Bytes(b.LimitBytes)))
}

func lastBackup(ageMS *int64) string {
	if ageMS == nil {
		return "there is no backup yet"
	}
	return "the last backup is " + roughly(time.Duration(*ageMS)*time.Millisecond) + " old"
}

func checkBackupsWork(l *Findings, b *api.RemoteBackups) {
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
		l.Found(BackupsFail, b.Error+"; "+last)
	case b.Overdue && b.Waiting:
		l.Found(BackupsFail, "the previous server may still use "+b.To+": if it is gone, run limpet backup --take-over; "+last)
	case b.Overdue:
		l.Found(BackupsFail, "writing to "+b.To+" is slow; "+last)
	case b.Check != nil && b.Check.Error != "":
		l.Found(BackupCheckFails, b.Check.Error)
	}
	if b.KeyUnsaved {
		l.Found(BackupKeyUnsaved, "the backups in "+b.To+" cannot be restored without it")
	}
}
