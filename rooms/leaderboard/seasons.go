package leaderboard

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

// Seasons is the schedule on which a board starts empty again. Set Start, and one of Days,
// Months and Every. With the zero value, season 1 lasts for ever.
//
// A board that has scores may change its schedule until Start, and later from Every to the
// same length in Days. A shard erases the seasons beyond Keep at its next score.
type Seasons struct {
	Start  time.Time     // of season 1, which also takes any earlier scores; at most a year from now
	Every  time.Duration // fixed length, which ignores daylight saving time: at least 1 s
	Months int           // length in calendar months of Start's location; Start's day must be at most 28
	Keep   int           // number of ended seasons whose results are kept: 1 to 100; default 3
	Days   int           // length in calendar days of Start's location
}

// Season is a period with its own ranking. The times are zero if the board has no seasons.
type Season struct {
	Number int       `json:"number"` // from 1
	Starts time.Time `json:"starts,omitzero"`
	Ends   time.Time `json:"ends,omitzero"`
}

const maxKept = 100 // ended seasons

// Season returns the season that runs at t.
func (b *Board) Season(t time.Time) Season { return b.config.Seasons.season(b.config.Seasons.at(t)) }

func (s Seasons) reset() bool { return s != Seasons{} }

func (s Seasons) check() error {
	lengths := slices.DeleteFunc([]int64{int64(s.Days), int64(s.Months), int64(s.Every)}, func(n int64) bool { return n == 0 })
	switch {
	case !s.reset():
	case s.Start.Year() < 2000 || len(lengths) != 1:
		return errors.New("Config.Seasons needs a Start in 2000 or later, and one of Days, Months and Every")
	case s.Days < 0:
		return errors.New("Seasons.Days must be positive")
	case s.Every != 0 && s.Every < time.Second: // probably a number without a unit
		return fmt.Errorf("Seasons.Every is %s, want 1s or more", s.Every)
	case s.Months < 0 || s.Months > 0 && s.Start.Day() > 28:
		return errors.New("Seasons.Months must be positive, and needs a Start on a day that every month has")
	case s.Keep < 1 || s.Keep > maxKept:
		return fmt.Errorf("Seasons.Keep is %d, want 1 to %d", s.Keep, maxKept)
	}
	return nil
}

// describe is stored by shards, so its text must never change.
func (s Seasons) describe() string {
	start := s.Start.UTC().Format(time.RFC3339)
	switch {
	case s.Months > 0:
		return fmt.Sprintf("seasons of %d months from %s", s.Months, start)
	case s.length() > 0: // Days may replace the same length in Every, because the seasons keep their numbers
		return fmt.Sprintf("seasons of %d ms from %s", s.length().Milliseconds(), start)
	}
	return "no seasons"
}

// length returns the usual length of a season, or 0 for months.
func (s Seasons) length() time.Duration { return s.Every + time.Duration(s.Days)*24*time.Hour }

// at returns the number of the season that runs at t.
func (s Seasons) at(t time.Time) int {
	switch {
	case !s.reset() || t.Before(s.Start):
		return 1
	case s.Every > 0:
		return 1 + int(t.Sub(s.Start)/s.Every)
	case s.Days > 0:
		n := 2 + int(t.Sub(s.Start)/s.length()) // a change of the clocks may start the next one early
		for n > 1 && t.Before(s.startOf(n)) {
			n--
		}
		return n
	}
	t = t.In(s.Start.Location())
	n := 1 + (12*(t.Year()-s.Start.Year())+int(t.Month()-s.Start.Month()))/s.Months
	if t.Before(s.startOf(n)) {
		n--
	}
	return n
}

func (s Seasons) startOf(n int) time.Time {
	return s.Start.AddDate(0, (n-1)*s.Months, (n-1)*s.Days).Add(time.Duration(n-1) * s.Every).UTC()
}

func (s Seasons) season(n int) Season {
	if !s.reset() {
		return Season{Number: 1}
	}
	return Season{n, s.startOf(n), s.startOf(n + 1)}
}

// resolve returns the number of the season that a query names at the time now.
func (s Seasons) resolve(season int, now time.Time) (int, error) {
	current := s.at(now)
	if season <= 0 {
		season += current
	}
	// The next season may have begun by another host's clock.
	if oldest := max(1, current-s.Keep); season < oldest || season > current+1 || season > 1 && !s.reset() {
		return 0, refuse("no such season: the board has seasons %d to %d", oldest, current)
	}
	return season, nil
}
