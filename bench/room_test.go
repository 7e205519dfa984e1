//go:build linux

package main

import (
	"fmt"
	"testing"
)

func TestRoomCosts(t *testing.T) {
	run := func(members int, host float64) result {
		return result{System: map[bool]string{true: "large", false: "small"}[members > 10], Plan: plan{Clients: members, Seats: 1, Tick: 5}, Ticks: 100,
			Processes: []process{{Name: "roomd", CPUShare: host}, {Name: "gatewayd", CPUShare: 10}, {Name: "gatewayd-2", CPUShare: 20}},
			JoinCosts: []joinCost{{Name: "roomd", CPU: 20}, {Name: "gatewayd", CPU: 30}, {Name: "gatewayd-2", CPU: 40}}}
	}
	all := []result{run(100, 3), run(10, 2), run(10, 1), run(100, 5), run(100, 4), run(10, 2)}
	costs := []roomCost{roomCostOf(runsOf("large", all)...), roomCostOf(runsOf("small", all)...)}
	if costs[0].Members != 100 || costs[0].Host != 8 || costs[1].Host != 4 || costs[0].Gateways != 60 || costs[0].JoinGates != 70 {
		t.Fatalf("%+v", costs)
	}
	if got := fmt.Sprint(roomFigures("large", "small", all)[2].ratios()); got != "[1.5 5 2]" {
		t.Error(got)
	}
}
