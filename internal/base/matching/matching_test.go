package matching

import (
	"fmt"
	"math"
	"math/bits"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"
)

func solos(ratings ...int) (groups []Group) {
	for _, r := range ratings {
		groups = append(groups, Group{Size: 1, Rating: r})
	}
	return groups
}

// sorted returns matches as text, independent of the order of teams and groups.
func sorted(matches []Match) string {
	for _, m := range matches {
		for _, team := range m {
			slices.Sort(team)
		}
		slices.SortFunc(m, slices.Compare)
	}
	return fmt.Sprint(matches)
}

func TestPass(t *testing.T) {
	const s = time.Second
	duel := Rules{Teams: 2, TeamSize: 1, Window: 100, Widen: 10, MaxWindow: 500}
	doubles := Rules{Teams: 2, TeamSize: 2, Window: 1000, BotsAfter: 30 * s}
	for name, c := range map[string]struct {
		rules  Rules
		groups []Group
		want   string
	}{
		"empty":               {duel, nil, "[]"},
		"nearest rating":      {duel, solos(1000, 1090, 1010), "[[[0] [2]]]"},
		"outside the window":  {duel, []Group{{1, 1000, 9 * s}, {1, 1200, 0}}, "[]"},
		"window widens":       {duel, []Group{{1, 1000, 10 * s}, {1, 1200, 0}}, "[[[0] [1]]]"},
		"widening ends":       {duel, []Group{{1, 1000, math.MaxInt64}, {1, 1501, 0}}, "[]"},
		"oldest first":        {duel, []Group{{1, 1000, 0}, {1, 1001, s}, {1, 1090, 2 * s}}, "[[[1] [2]]]"},
		"oldest among equals": {duel, []Group{{1, 1000, 0}, {1, 1000, s}, {1, 1000, 2 * s}}, "[[[1] [2]]]"},
		"extreme ratings":     {Rules{Teams: 2, TeamSize: 1, Widen: MaxRating}, []Group{{1, -MaxRating, time.Hour}, {1, MaxRating, 0}}, "[[[0] [1]]]"},
		"balanced":            {doubles, solos(1000, 1100, 1200, 1300), "[[[0 3] [1 2]]]"},
		"party stays":         {doubles, []Group{{2, 1500, 0}, {1, 1000, 0}, {1, 1000, 0}}, "[[[0] [1 2]]]"},
		"too early for bots":  {doubles, []Group{{1, 1000, 29 * s}, {1, 1000, 0}}, "[]"},
		"bots on both sides":  {doubles, []Group{{1, 1000, 30 * s}, {1, 1400, 0}, {1, 9000, 0}}, "[[[0] [1]]]"},
		"alone with bots":     {doubles, []Group{{2, 1000, 30 * s}}, "[[[] [0]]]"},
		"one team":            {Rules{Teams: 1, TeamSize: 3}, []Group{{2, 0, 0}, {2, 0, 0}, {1, 0, 0}}, "[[[0 2]]]"},
		"three teams":         {Rules{Teams: 3, TeamSize: 2, Window: 100}, solos(10, 20, 30, 40, 50, 60), "[[[0 5] [1 4] [2 3]]]"},
	} {
		if _, matches := c.rules.Pass(c.groups, nil); sorted(matches) != c.want {
			t.Errorf("%s: got %v, want %s", name, matches, c.want)
		}
	}
}

func TestVacanciesComeFirst(t *testing.T) {
	groups := []Group{{3, 1000, 0}, {2, 1010, 0}, {1, 1020, 0}, {1, 2000, 0}}
	fills, matches := Rules{Teams: 2, TeamSize: 3, Window: 100}.Pass(groups, []Vacancy{{Seats: 2, Rating: 1000}, {Seats: 2, Rating: 1000}})
	if fmt.Sprint(fills) != "[[1] [2]]" || len(matches) > 0 {
		t.Errorf("fills %v, matches %v", fills, matches)
	}
}

func TestDistantSolosCompleteLargeParties(t *testing.T) {
	groups := slices.Repeat([]Group{{Size: 3, Rating: 1000}}, 500)
	groups = append(groups, slices.Repeat([]Group{{Size: 1, Rating: 1050}}, 25)...)
	groups[len(groups)-1].Waited = time.Second // its nearest are the solos, which the parties need
	if _, matches := (Rules{Teams: 25, TeamSize: 4, Window: 100}).Pass(groups, nil); len(matches) != 1 {
		t.Errorf("%d matches", len(matches))
	}
}

// bestSplit returns the smallest difference between two full teams of the
// groups, by trying all, or -1 if there are no such teams. All groups must play
// if all is set.
func bestSplit(groups []Group, size int, all bool) int {
	players, ratings := make([]int, 1<<len(groups)), make([]int, 1<<len(groups))
	var teams []int
	for set := 1; set < len(players); set++ {
		g, rest := groups[bits.TrailingZeros(uint(set))], set&(set-1)
		if players[set], ratings[set] = players[rest]+g.Size, ratings[rest]+g.Size*g.Rating; players[set] == size {
			teams = append(teams, set)
		}
	}
	best := -1
	for _, x := range teams {
		for _, y := range teams {
			if d := ratings[x] - ratings[y]; d >= 0 && x&y == 0 && (!all || x|y == len(players)-1) && (best < 0 || d < best) {
				best = d
			}
		}
	}
	return best
}

func TestAgreesWithExhaustiveSearch(t *testing.T) {
	rules := Rules{Teams: 2, TeamSize: 5, Window: 1000}
	for seed := range uint64(2000) {
		rng := rand.New(rand.NewPCG(seed, 0))
		groups := make([]Group, 2+rng.IntN(10))
		low := 1 + rng.IntN(2)
		sizes := 1 + rng.IntN(6-low)
		for i := range groups {
			groups[i] = Group{low + rng.IntN(sizes), rng.IntN(1000), time.Duration(rng.IntN(9))}
		}
		_, matches := rules.Pass(groups, nil)
		if _, again := rules.Pass(groups, nil); !reflect.DeepEqual(matches, again) {
			t.Fatalf("seed %d: two passes differ", seed)
		}
		left := slices.Clone(groups)
		for _, m := range matches {
			var playing []Group
			var players, ratings [2]int
			for side, team := range m {
				for _, i := range team {
					g := left[i] // empty if it plays twice
					playing, left[i] = append(playing, g), Group{}
					players[side], ratings[side] = players[side]+g.Size, ratings[side]+g.Size*g.Rating
				}
			}
			if d, best := ratings[0]-ratings[1], bestSplit(playing, 5, true); players != [2]int{5, 5} || max(d, -d) != best {
				t.Fatalf("seed %d: match %v of %v has %v players and a difference of %d, want %d", seed, m, groups, players, d, best)
			}
		}
		if left = slices.DeleteFunc(left, func(g Group) bool { return g.Size == 0 }); bestSplit(left, 5, false) >= 0 {
			t.Fatalf("seed %d: %v could still play", seed, left)
		}
	}
}

func TestPartiesThatFitShareAMatchWithBots(t *testing.T) {
	for _, c := range []struct {
		teamSize int
		parties  []int
	}{{3, []int{1, 1, 3}}, {3, []int{1, 1, 2}}, {5, []int{2, 2, 4}}, {5, []int{1, 1, 1, 1, 5}}, {7, []int{2, 2, 3, 3, 3}}} {
		var groups []Group
		for i, size := range c.parties {
			groups = append(groups, Group{Size: size, Rating: i, Waited: time.Hour - time.Duration(i)})
		}
		_, matches := Rules{Teams: 2, TeamSize: c.teamSize, Window: 100, BotsAfter: time.Second}.Pass(groups, nil)
		if len(matches) != 1 || len(matches[0][0])+len(matches[0][1]) != len(groups) {
			t.Errorf("parties of %v get the matches %v", c.parties, matches)
		}
	}
}
