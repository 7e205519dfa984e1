package remote

import (
	"context"
	"errors"
	"testing"
	"time"
)

// limitTo restarts the uploader as that of a data directory, with a limit.
func (m *machine) limitTo(bytes int64) {
	m.cfg.Exclusive, m.cfg.Limit = true, func(int64) int64 { return bytes }
	m.restart()
}

func TestLimitThinsRecentBackupsBeforeItShortensTheHistory(t *testing.T) {
	withMachine(t, day, func(t *testing.T, m *machine) {
		const limit = 250_000 // all rooms take about 25,000 bytes, and so does the build
		m.limitTo(limit)
		first := m.backUp()
		play := func(minutes int) {
			for range minutes {
				m.play(0, 100)
				m.backUp()
				if _, total := m.blobs(); total > limit+4*25_000 { // a new base and the layers of two backups come on top
					t.Fatalf("at %v, the backups take %d bytes", time.Now(), total)
				}
			}
		}
		play(20)
		if all := m.list(); all[0] != first || len(all) < 3 || m.Status().Thinned {
			t.Errorf("of 20 minutes, it keeps %v and reports %+v", all, m.Status())
		}
		m.verify(m.list()...)
		for range 12 {
			time.Sleep(time.Hour)
			play(1)
		}
		if all := m.list(); all[0] == first || len(all) < 3 || !m.Status().Thinned {
			t.Errorf("of half a day, it keeps %v and reports %+v", all, m.Status())
		}
		m.verify(m.list()...)
	})
}

func TestNoLimitRemovesTheLastWholeBackup(t *testing.T) {
	withMachine(t, day, func(t *testing.T, m *machine) {
		m.limitTo(1)
		m.backUp()
		m.play(0, 100)
		last := m.backUp()
		m.cfg.Files = func(context.Context) ([]File, error) { return nil, errors.New("the disk has failed") }
		m.restart()
		for range 3 {
			m.play(0, 100)
			if _, err := m.try(); err == nil {
				t.Fatal("the backup has succeeded")
			}
		}
		if all := m.list(); len(all) != 1 || all[0] != last {
			t.Fatalf("it keeps %v, want %v", all, last)
		}
		m.verify(last)
	})
}
