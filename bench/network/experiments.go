//go:build linux

package network

import (
	"context"
	"fmt"
	"time"
)

// experiment is something that happens to several players, each in a trial.
type experiment struct {
	name     string // selects it, with its variants
	run      procedure
	figures  []Figure
	rtt      time.Duration // if set, its paths begin with this round trip
	crowd    int           // if set, it has so many times the usual number of players
	suspends bool          // it suspends its players, so each needs a process of its own
	restarts bool          // it restarts a gateway, which Colyseus does not have; so do all others of its stage
}

// A procedure runs a trial, and returns a sample for each figure of its experiment.
type procedure func(context.Context, *trial) ([]float64, error)

const (
	patience     = 30 * time.Second // of a player whose game stands still
	joinPatience = 60 * time.Second // of one who loads a large state, or is on a very slow network

	tick = 50 * time.Millisecond // of the game

	// tripsToJoin are the round trips of TCP, TLS 1.3, the WebSocket upgrade, and a join or resume.
	tripsToJoin = 4

	homeRTT = 40 * time.Millisecond   // of a good connection
	slowRTT = 1400 * time.Millisecond // of a congested mobile network
)

// stages returns all experiments. Those of a stage mostly wait, and do not disturb each other.
func stages(rtt time.Duration) [][]experiment {
	trip := rtt.Seconds()
	// On a new connection, an input needs one more round trip to show.
	frozen := func(name string) []Figure {
		return []Figure{{Name: name + ", s", Floor: (tripsToJoin + 1) * trip, Limit: patience.Seconds()}}
	}
	doubt := Figure{Name: "- until the page is told, s", Limit: patience.Seconds()}
	needless := func(game string) []Figure {
		return []Figure{
			{Name: "3% loss, " + game + ": reconnects per player and hour", IsRate: true},
			{Name: "- connection attempts", IsRate: true},
		}
	}
	var tunnels []experiment
	for _, seconds := range []int{2, 5, 8, 15, 20, 40} {
		tunnels = append(tunnels, experiment{
			name: "tunnel", run: tunnel(time.Duration(seconds) * time.Second), figures: frozen(fmt.Sprintf("after a tunnel of %d s", seconds)),
		})
	}
	return [][]experiment{
		{
			{name: "switch", run: switchInPlay, figures: append(frozen("after a silent switch, 20 Hz"), doubt)},
			{name: "switch-turns", run: switchBetweenTurns, figures: append(frozen("after a silent switch, turn-based"), doubt)},
			{name: "online", run: online, figures: frozen("after a switch with an online event")},
			{name: "online", run: onlineWhileConnecting, figures: frozen("- during a reconnect")},
		},
		tunnels,
		{
			{name: "slower", run: switchToSlower, rtt: homeRTT, figures: []Figure{
				{Name: "after a switch from 40 ms to 1.4 s, s", Floor: (tripsToJoin + 1) * slowRTT.Seconds(), Limit: joinPatience.Seconds()},
			}},
			{name: "flapping", run: flapping, figures: []Figure{
				{Name: "sockets close every 3 s: longest freeze, s", Floor: tripsToJoin * trip, Limit: patience.Seconds()},
			}},
		},
		{
			{name: "uplink", run: busyUplink("field"), rtt: homeRTT, figures: uplinkFigures("busy uplink")},
			{name: "uplink", run: busyUplink("herd"), rtt: homeRTT, figures: uplinkFigures("the same, 100 animals")},
			{name: "uplink", run: joinOnBusyUplink, rtt: homeRTT, figures: uplinkFigures("busy before the join")},
		},
		{
			{name: "wake", run: sleepAndWake, figures: frozen("after waking"), suspends: true},
			{name: "narrow", run: narrowLink, figures: []Figure{
				{Name: "half the bandwidth: median age of the state, s", Floor: trip/2 + narrowDelay.Seconds()},
				{Name: "- reconnects"},
			}},
			{name: "large", run: largeJoin, figures: []Figure{
				{Name: "joining 320 kB at 128 kbit/s, s", Floor: largeStateKB*8/throttledKbit + tripsToJoin*trip, Limit: joinPatience.Seconds()},
			}},
		},
		{
			{name: "loss", run: lossyLink("field"), figures: needless("20 Hz"), crowd: 6},
			{name: "loss", run: lossyLink("turns"), figures: needless("turn-based"), crowd: 6},
		},
		{
			{name: "trips", run: matchAndResume, figures: []Figure{
				{Name: "round trips to match", Floor: tripsToJoin},
				{Name: "round trips to resume", Floor: tripsToJoin},
			}},
		},
		{
			{name: "restart", run: gatewayRestart("field", false), figures: frozen("pause in a gateway's restart"), restarts: true},
		},
		// A silent connection may delay the whole gateway, so these have a stage of their own.
		{
			{name: "restart-silent", run: gatewayRestart("field", true), figures: frozen("pause in a restart with a silent player"), restarts: true},
			{name: "restart-silent", run: gatewayRestart("timed", true), figures: frozen("- in a room with Recovered"), restarts: true},
		},
	}
}
