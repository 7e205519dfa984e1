//go:build race

package actor

import "flag"

// underRace: the race detector makes each step many times slower, and finds
// nothing in a room, which has one goroutine.
const underRace = true

func init() {
	if err := flag.Set("rapid.checks", "10"); err != nil {
		panic(err)
	}
}
