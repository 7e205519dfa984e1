package offsite

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
)

// Schedule has the flags of serve that say how often it backs up, and what it keeps.
type Schedule struct {
	Every time.Duration // see Interval; 0 turns the default directory off
	Keep  time.Duration
	Limit Limit // of the default directory
}

// Register adds the flags to f.
func (s *Schedule) Register(f *flags.Set) {
	const day = 24 * time.Hour
	f.Duration(&s.Every, "backup-every", remote.Interval, 0, 365*day,
		"time between backups, if it is less than a minute; 0 makes none unless --backup-to is set")
	f.Duration(&s.Keep, "backup-keep", DefaultKeep, time.Second, 3650*day, "how far back the backups reach")
	s.Limit = Limit{percent: 20}
	f.String(new(string), "backup-limit", "20%", "SIZE", "disk space for the backups in the data directory, like 10GB or a "+
		"percentage of the disk; beyond it fewer are kept, but always the newest", s.Limit.set)
}

// DefaultKeep is the default of --backup-keep.
const DefaultKeep = 7 * 24 * time.Hour

// Interval returns the time between backups for a value of --backup-every.
func Interval(every time.Duration) time.Duration {
	if every == 0 {
		return remote.Interval
	}
	return min(remote.Interval, max(every, time.Second))
}

// Limit is an amount of disk space. One of its fields is zero.
type Limit struct {
	bytes   int64
	percent float64
}

// of returns the limit in bytes, for a disk of the given size.
func (l Limit) of(disk int64) int64 { return l.bytes + int64(float64(disk)*l.percent/100) }

func (l *Limit) set(text string) error {
	if number, ok := strings.CutSuffix(text, "%"); ok {
		if p, err := strconv.ParseFloat(number, 64); err == nil && p > 0 && p <= 100 {
			*l = Limit{percent: p}
			return nil
		}
	}
	// A number without a unit may be meant as megabytes. Taken as bytes, it would remove all backups but one. ParseBytes
	// ignores commas, which may be meant as decimal points.
	hasUnit := strings.TrimRight(text, "0123456789.") == text
	if n, err := humanize.ParseBytes(text); err == nil && hasUnit && n > 0 && n <= math.MaxInt64 && !strings.Contains(text, ",") {
		*l = Limit{bytes: int64(n)}
		return nil
	}
	return fmt.Errorf("%q: want a size like 500MB or 10GiB, or a percentage of the disk like 20%%", text)
}
