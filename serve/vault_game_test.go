//go:build linux

package serve

import (
	"encoding/json"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

type weapon int

// Deposit adds values that some flaw would lose, and Audit returns the state.
type (
	Deposit struct{}
	Audit   struct{}
)

// deposited is the state after a Deposit.
const deposited = `{"Gold":3000000001,"Gems":5,"Weapon":1}`

type vaultState[Gold, Gems any] struct {
	Gold   Gold
	Gems   Gems
	Weapon weapon
}

// vaultGame returns a game that would lose a vault's data in some way.
func vaultGame(flaw string) []rooms.Kind {
	k, lobby := vaultOf[vaultState[int64, int]](), rooms.Kind{Name: "lobby", New: func() rooms.Handler { return rooms.Base{} }}
	weapons := map[string]any{"Fist": weapon(0), "Sword": weapon(1)}
	switch flaw {
	case "field":
		k = vaultOf[struct {
			Gold   int64
			Weapon weapon
		}]()
	case "type":
		k = vaultOf[vaultState[int64, []string]]()
	case "rounding":
		k = vaultOf[vaultState[float32, int]]()
	case "constant":
		weapons = map[string]any{"Fist": weapon(0), "Stick": weapon(1), "Sword": weapon(2)}
	case "retention":
		k.KeepFor = time.Hour
	case "kind":
		return []rooms.Kind{lobby}
	}
	k.Constants = weapons
	return []rooms.Kind{lobby, k}
}

type vault[State any] struct {
	rooms.Base
	state State
}

func (v *vault[State]) State() any { return &v.state }

func vaultOf[State any]() rooms.Kind {
	deposit := func(v *vault[State], _ rooms.Room, _ rooms.Member, _ Deposit) (any, error) {
		return nil, json.Unmarshal([]byte(deposited), &v.state)
	}
	audit := func(v *vault[State], _ rooms.Room, _ rooms.Member, _ Audit) (State, error) { return v.state, nil }
	return rooms.Kind{Name: "vault", KeepFor: rooms.ForEver, New: func() rooms.Handler { return new(vault[State]) },
		Routes: []rooms.Route{rooms.OnRequest(deposit), rooms.OnRequest(audit)}}
}
