package words

import (
	"errors"

	"github.com/limpet-games/limpet/rooms"
)

// Balance is what the designer edits while the game runs.
type Balance struct {
	Daily     []int          // gold for each day of a streak
	Letters   map[string]int // points, if more than 1
	WinGold   int
	TurnHours int
}

var table = rooms.NewTable("balance", func() Balance {
	return Balance{Daily: []int{10, 20, 50}, Letters: map[string]int{"q": 10, "z": 10, "x": 8}, WinGold: 25, TurnHours: 72}
})

// Check refuses a wrong edit.
func (b Balance) Check() error {
	if len(b.Daily) == 0 || b.TurnHours < 1 {
		return errors.New("want at least one reward in Daily, and at least 1 in TurnHours")
	}
	return nil
}
