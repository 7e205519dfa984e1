package game

import (
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/leaderboard"
)

// ranks orders the players who have dueled by their rating. Pages follow its top in the room ranks/main.
//
// Eight shards hold about 130,000 players. Their number cannot change once the board has scores, so if you expect a
// million, remove Shards before you launch.
var ranks = leaderboard.New(leaderboard.Config{Name: "ranks", Mode: leaderboard.Latest, Top: 5, Shards: 8})

// GetRank is a request for the player's rank and its neighbors.
type GetRank struct{}

// readmit lets a new profile be ranked even if its user was once deleted. Until then, the board refuses that user's scores.
func readmit(r rooms.Room, user string) { send(r, ranks.Shard(user), leaderboard.Readmit{User: user}) }

func (p *profile) submitRating(r rooms.Room) {
	card := p.state.Card
	if err := ranks.Submit(r, leaderboard.Score{User: card.User, Name: card.Name, Score: int64(card.Rating)}); err != nil {
		r.Log().Warn("rating was not submitted", "err", err)
	}
}

func (p *profile) getRank(r rooms.Room, m rooms.Member, _ GetRank) (leaderboard.Result, error) {
	return rooms.Forward[leaderboard.Result](r, ranks.Room(), leaderboard.Query{Around: m.User(), Above: 1, Below: 1})
}
