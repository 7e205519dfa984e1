package callstats

import "slices"

// Slowest returns a clause that names the handler in which most of the time between two readings was spent, if that was at
// least a second, or "". If kinds are given, only they count.
func Slowest(was, now []Calls, kinds ...string) string {
	var most Calls
	var sum float64
	for _, c := range now {
		if len(kinds) > 0 && !slices.Contains(kinds, c.Kind) {
			continue
		}
		if i := slices.IndexFunc(was, func(o Calls) bool { return o.Handler == c.Handler }); i >= 0 {
			c.Seconds -= was[i].Seconds
		}
		sum += c.Seconds
		if c.Seconds > most.Seconds {
			most = c
		}
	}
	if most.Seconds < 1 || most.Seconds <= sum/2 {
		return ""
	}
	return "; the game's code spends most of its time in " + most.String()
}
