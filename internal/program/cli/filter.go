package cli

import (
	"fmt"
	"strings"

	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/wire"
)

// Filter holds the flags of a matchmaking filter.
type Filter struct {
	pool, build string
	labels      []string
	seats       int

	Asks wire.Filter // set by Check
}

// Register adds the flags to f.
func (s *Filter) Register(f *flags.Set) {
	f.String(&s.pool, "pool", "", "POOL", "matchmaking pool; if empty, joins match rooms without a pool and lists show all")
	f.List(&s.labels, "room-label", "KEY=VALUE", "required room label, also set on new rooms", checkLabel)
	f.Int(&s.seats, "seats", 0, 0, wire.MaxFilterSeats, "required free seats; 0 means 1")
	f.String(&s.build, "build", "", "VERSION", "required host version")
}

func checkLabel(s string) error {
	if key, _, ok := strings.Cut(s, "="); !ok || key == "" {
		return fmt.Errorf("%q: want KEY=VALUE", s)
	}
	return nil
}

// Check builds and validates the filter.
func (s *Filter) Check() error {
	s.Asks = wire.Filter{Pool: s.pool, Seats: s.seats, Build: s.build}
	for _, l := range s.labels {
		key, value, _ := strings.Cut(l, "=")
		if s.Asks.Labels == nil {
			s.Asks.Labels = map[string]string{}
		}
		s.Asks.Labels[key] = value
	}
	return s.Asks.Check()
}
