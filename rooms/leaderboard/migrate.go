package leaderboard

import "github.com/limpet-games/limpet/rooms"

// Releases up to 0.13.0 read the shards with messages, and store how far that has got. This file discards their progress. The
// queries themselves are kept, and start again.

func obsoleteInFront() []string {
	return []string{"State.Refreshing", "State.InRound", "State.Next", "State.ProbeBytes", "State.Jobs.Err"}
}

func obsoleteInShard() []string { return []string{"State.Reported"} }

// dropAnswers takes the replies to stored messages, which would otherwise be kept for a build that has a route for them.
func (*front) dropAnswers(rooms.Room, string, probes, []answer, error) {}
