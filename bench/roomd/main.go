// Command roomd is the room host of all benchmarks. Environment variables select and configure its kinds of room, and
// the usual flags configure the process.
package main

import (
	"cmp"
	"context"
	"fmt"
	"log"
	"net/http"
	"os"
	"strconv"
	"time"

	"github.com/limpet-games/limpet/bench/rooms"
	"github.com/limpet-games/limpet/bench/shots"
	"github.com/limpet-games/limpet/rooms/accounts"
	"github.com/limpet-games/limpet/rooms/host"
	"github.com/limpet-games/limpet/rooms/leaderboard"
	"github.com/limpet-games/limpet/test/kinds/ledger"
	"github.com/limpet-games/limpet/test/kinds/profile"
	"github.com/limpet-games/limpet/test/programs/roomd/served"
)

func main() {
	// A host serves one benchmark's kinds only, because each kind adds to its metrics and its gossip.
	switch set := os.Getenv("BENCH_KINDS"); set {
	case "":
		host.Main(rooms.Kinds(rooms.Options{
			Tick: number("BENCH_TICK", 20), Size: number("BENCH_SIZE", 256),
			Messages: number("BENCH_MESSAGES", 1), Reliable: number("BENCH_RELIABLE", 0) != 0,
		})...)
	case "accounts":
		host.HandleFunc("POST /as/{subject}", func(w http.ResponseWriter, r *http.Request) {
			accounts.SignIn(w, r, accounts.Login{Provider: "bench", Subject: r.PathValue("subject")})
		})
		host.Main(accounts.Kinds()...)
	case "alarms":
		host.Main(append(rooms.Alarms(), ledger.Kind("ledger", time.Second))...)
	case "features":
		host.Main(rooms.Features()...)
	case "leaderboard":
		host.HandleFunc("GET /rank/{user}", rank)
		host.Main(rooms.Leaderboard()...)
	case "matches":
		host.Main(rooms.Matches()...)
	case "messages":
		host.Main(rooms.Messages()...)
	case "profiles":
		host.Main(append(profile.Kinds(), ledger.Kind("ledger", time.Second))...)
	case "rows":
		host.Main(rooms.Rows()...)
	case "shots":
		host.Main(shots.Kind())
	case "storm": // its players must leave the gateway time for a crowd
		quiet := ledger.Kind("ledger", time.Second)
		quiet.TickRate = 1
		host.Main(quiet)
	case "e2e":
		host.Main(served.Kinds()...)
	default:
		log.Fatalf("BENCH_KINDS=%q: want accounts, alarms, features, leaderboard, matches, messages, profiles, rows, shots, storm or e2e", set)
	}
}

// rank responds with a user's rank, as the guide on leaderboards does.
func rank(w http.ResponseWriter, r *http.Request) {
	lookup := func(_ context.Context, to string, msg, reply any) error { return host.Lookup(r, to, msg, reply) }
	result, err := rooms.Board.Read(r.Context(), lookup, leaderboard.Query{Around: r.PathValue("user")})
	if err != nil || len(result.Entries) != 1 {
		http.Error(w, fmt.Sprint(len(result.Entries), " entries: ", err), http.StatusServiceUnavailable)
		return
	}
	_, _ = fmt.Fprint(w, result.Entries[0].Rank)
}

func number(name string, otherwise int) int {
	n, err := strconv.Atoi(cmp.Or(os.Getenv(name), strconv.Itoa(otherwise)))
	if err != nil {
		log.Fatalf("%s: %v", name, err)
	}
	return n
}
