package health

import (
	"fmt"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/sys/display"
)

// CheckBackups adds the problems of scheduled backups. b is nil if the node knows of none.
func CheckBackups(l *Findings, b *api.Backups) {
	if b == nil || b.EveryMS == 0 {
		return
	}
	last := "there is no backup yet"
	if b.AgeMS != nil {
		last = "the last backup is " + roughly(time.Duration(*b.AgeMS)*time.Millisecond) + " old"
	}
	switch {
	case b.Error != "":
		l.Found(BackupsFail, b.Error+"; "+last)
	case b.Overdue:
		l.Found(BackupsOverdue, last)
	}
	switch {
	case b.LimitBytes > 0 && 2*b.LastBytes > b.LimitBytes:
		l.Found(BackupsTooLarge, fmt.Sprintf("the last backup has %s, and the limit is %s", display.Bytes(b.LastBytes), display.Bytes(b.LimitBytes)))
	case b.Thinned:
		l.Found(BackupsThinned, fmt.Sprintf("%s use %s, and the limit is %s", plural(b.Count, "backup"), display.Bytes(b.Bytes),
			display.Bytes(b.LimitBytes)))
	}
}
