package cli

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// printBackups describes the backups of serve, if it runs the cluster.
func printBackups(out io.Writer, gateways []api.NodeReport) {
	for _, g := range gateways {
		if g.Backups == nil {
			continue
		}
		_, _ = fmt.Fprintln(out)
		b := g.Backups.Remote
		if b != nil {
			printBackupStatus(out, b)
		}
		switch {
		case g.Backups.TestCopy:
			put(out, widthOf(out), "", "This is a test copy: it writes to no bucket, and sends no alert or heartbeat.")
		case b == nil || b.Local:
			put(out, widthOf(out), "", "No backup leaves this machine: see --backup-to.")
		}
	}
}

// printClusterBackups describes the backups that hosts make. Each passes on the report of the one that makes them, and that
// host's own is the newest.
func printClusterBackups(out io.Writer, hosts []api.NodeReport) {
	var known *api.RemoteBackups
	for _, h := range hosts {
		if h.Backups != nil && h.Backups.Remote != nil && (known == nil || h.Backups.Remote.Host == h.Name) {
			known = h.Backups.Remote
		}
	}
	if known != nil {
		_, _ = fmt.Fprintln(out)
		printBackupStatus(out, known)
	}
}

func printBackupStatus(out io.Writer, b *api.RemoteBackups) {
	put(out, widthOf(out), "", describeBackups(b))
	if b.NoInstant != "" {
		put(out, widthOf(out), "", "It is not of one instant: "+display.Printable(b.NoInstant)+".")
	}
	if b.Check != nil {
		put(out, widthOf(out), "", describeCheck(b.Check))
	}
}

func describeBackups(b *api.RemoteBackups) string {
	switch {
	case b.Waiting && b.Host != "":
		return "Remote backups to " + b.To + " go on once the previous server has stayed silent, which takes about two minutes."
	case b.Waiting:
		return "Remote backups, alerts and the heartbeat begin once the original server has stayed silent, which takes about two minutes."
	case b.Unlisted:
		return "Last backup: not known yet; looking in " + b.To
	case b.AgeMS == nil && b.Count > 0:
		return fmt.Sprintf("Last backup: none since this server started; %s has %d", b.To, b.Count)
	case b.AgeMS == nil:
		return "Last backup: none yet, to " + b.To
	}
	age := time.Duration(*b.AgeMS) * time.Millisecond
	text := fmt.Sprintf("Last backup: %s ago, to %s; %d kept, back to %s ago, in %s", backupAge(age), b.To, b.Count,
		backupAge(age+b.Last.Sub(b.Oldest)), display.Bytes(b.Bytes))
	if b.Local {
		text += " of " + display.Bytes(b.LimitBytes)
	}
	if b.Host != "" {
		text += "; made by " + display.Printable(b.Host)
	}
	if len(b.Pending) > 0 {
		text += "; still to upload: " + strings.Join(b.Pending, ", ")
	}
	return text
}

func describeCheck(c *api.BackupCheck) string {
	text := "not passed yet"
	if !c.Passed.IsZero() {
		text = fmt.Sprintf("last passed %s ago (rooms read: %d)", backupAge(max(0, time.Since(c.Passed))), c.Rooms)
	}
	if c.Error != "" {
		text = "FAILED; " + text
	}
	if c.Running {
		text += "; running now"
	}
	return "Check that it can be restored: " + text
}

// backupAge formats a duration in its two largest units.
func backupAge(d time.Duration) string {
	switch hours := int(d.Hours()); {
	case hours >= 24:
		return strings.Replace(fmt.Sprintf("%dd%dh", hours/24, hours%24), "d0h", "d", 1)
	case hours >= 1:
		return strings.Replace(fmt.Sprintf("%dh%dm", hours, int(d.Minutes())%60), "h0m", "h", 1)
	}
	return strings.Replace(d.Truncate(time.Second).String(), "m0s", "m", 1)
}
