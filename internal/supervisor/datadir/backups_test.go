package datadir

import (
	"errors"
	"os"
	"slices"
	"testing"
	"time"
)

func TestBackupsListsOnlyScheduledOnes(t *testing.T) {
	d := Dir(t.TempDir())
	if got, err := d.Backups(); err != nil || len(got) != 0 {
		t.Fatalf("without the directory: %v, %v", got, err)
	}
	old := time.Date(2026, 3, 9, 23, 0, 5, 0, time.UTC)
	recent := old.Add(2 * time.Hour)
	err := os.MkdirAll(d.BackupPath(old.Add(time.Hour)), 0o700)
	for _, path := range []string{
		d.BackupPath(old), d.BackupPath(recent.In(time.FixedZone("", -5*3600))), d.BackupPath(old) + ".copy",
		d.Path(Backups, "mine.tar.gz"), d.Path(Backups, "scheduled-20260309T230005.5Z.tar.gz"),
	} {
		err = errors.Join(err, os.WriteFile(path, []byte("abc"), 0o600))
	}
	if err != nil {
		t.Fatal(err)
	}
	want := []Backup{{d.BackupPath(recent), recent, 3}, {d.Path(Backups, "scheduled-20260309T230005Z.tar.gz"), old, 3}}
	if got, err := d.Backups(); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}
