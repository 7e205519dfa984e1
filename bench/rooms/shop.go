package rooms

import (
	"cmp"
	"fmt"
	"os"
	"strconv"

	api "github.com/limpet-games/limpet/rooms"
)

// Economy is a designer's table.
type Economy struct{ Prices map[string]int }

// ItemsVariable is the environment variable with the number of an Economy's prices.
const ItemsVariable = "BENCH_ITEMS"

var economy = api.NewTable("economy", func() Economy {
	items, err := strconv.Atoi(cmp.Or(os.Getenv(ItemsVariable), "1"))
	if err != nil {
		panic(err)
	}
	e := Economy{Prices: map[string]int{}}
	for i := range items {
		e.Prices[fmt.Sprint("item", i)] = 1
	}
	return e
})

// Requests to a table that involve the Economy or another room.
type (
	// Buy changes the state by a price.
	Buy struct{}
	// Pass is forwarded to the table "0" as a Move.
	Pass struct{}
)

func (t *table) buy(r api.Room, _ api.Member, _ Buy) (int, error) {
	t.state.Moves += economy.Get(r).Prices["item0"]
	return t.state.Moves, nil
}

func (t *table) pass(r api.Room, _ api.Member, _ Pass) (int, error) {
	return api.Forward[int](r, "table/0", Move{})
}

func (t *table) passed(r api.Room, _ string, m Move) (int, error) { return t.command(r, m) }
