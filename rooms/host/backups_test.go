package host

import (
	"strings"
	"testing"
)

func TestHostRefusesBackupsThatItCannotMake(t *testing.T) {
	for args, want := range map[string]string{
		"--data " + t.TempDir() + " --backup-to /mnt/backups --backup-key key": "requires --redis",
		"--redis redis://127.0.0.1:1 --backup-to /mnt/backups":                 "requires --backup-key",
		"--redis redis://127.0.0.1:1 --backup-to /mnt/backups --backup-key k":  "limpet build",
	} {
		var out strings.Builder
		if status := Command(strings.Fields(args), &out, &out); status != 2 || !strings.Contains(out.String(), want) {
			t.Errorf("%s: status %d, %s; want %q", args, status, &out, want)
		}
	}
}
