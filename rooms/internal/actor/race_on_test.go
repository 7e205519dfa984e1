//go:build race

package actor

import goflag "flag"

// underRace: the race detector makes each step many times slower, and finds
// nothing in a room, which has one goroutine.
const underRace = true

func init() {
	if err := goflag.Set("rapid.checks", "10"); err != nil {
		panic(err)
	}
}
