package main

import (
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/leaderboard"
)

func init() {
	wins := leaderboard.New(leaderboard.Config{Name: "wins", Mode: leaderboard.Sum})
	libraryKinds = append(libraryKinds, wins.Kinds()...)
	actions["win"] = func(_ *purse, r rooms.Room, _ rooms.Member) error {
		return wins.Submit(r, leaderboard.Score{User: "ann", Score: 7})
	}
	actions["fail"] = func(_ *purse, r rooms.Room, _ rooms.Member) error {
		r.SetTimer("fail", time.Second)
		return nil
	}
}
