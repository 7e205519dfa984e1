// Package bot runs scripted players against your game, for load tests with a thousand bots at a time. A bot program
// takes a few lines:
//
//	func main() { bot.Main(bot.Bot{Kind: "mygame", Typed: true, Play: play}) }
//
//	// play runs for every coin.
//	func play(me bot.Player) {
//		var seen struct{ Coin game.Point } // the fields of game.State that the bot needs
//		for {
//			to := seen.Coin
//			me.Await(&seen, func() bool { return seen.Coin != to })
//			me.Input(game.Walk(seen.Coin))
//		}
//	}
//
// "limpet load --bots ./bots" runs the bots against a cluster, and reports the latency that players would see. "go run
// ./bots" starts a single bot. In a test, roomtest.Room.Go runs the same function in virtual time.
package bot

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log"
	"maps"
	"os"
	"os/signal"
	"runtime/debug"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/botproto"
	"github.com/limpet-games/limpet/rooms"
)

// Bot describes one type of scripted player.
type Bot struct {
	Kind string // kind of the rooms to join
	// Alone is the name of the room that a bot joins if its program is started directly, such as the room of the game's
	// page. By default, and in load tests, bots use matchmaking.
	Alone string
	Data  any // join data: []byte and string unchanged, nothing for nil, anything else as JSON
	// Settings, unless nil, makes the bot create its room with them; see [rooms.OnCreate]. They are encoded like Data. Add
	// Bots without Settings to fill those rooms.
	Settings any
	// Typed sends inputs and requests with their type's name, as [rooms.Encode] does. Set it if the kind has Routes.
	Typed bool

	// Play is called after each join, on the bot's own goroutine. When it returns, the bot leaves the room and joins
	// again.
	Play func(Player)
}

// Player is a bot's membership of a room. Its methods must be called from the goroutine that runs Play.
//
// When the test or the membership ends, the current call does not return. It panics with a value that ends Play, so
// deferred functions run.
type Player interface {
	// ID returns the bot's member ID.
	ID() rooms.MemberID
	// Sees decodes the bot's view of the shared state into the value that to points to: a struct of the type that the
	// handler's Shared method points to or, faster, a struct with a subset of its fields.
	Sees(to any)
	// Await calls Sees immediately and after each change, until enough returns true.
	// A bot that sleeps and then calls Sees costs less CPU time, because it decodes the states together.
	Await(to any, enough func() bool)
	// Input sends an input: []byte and string unchanged, anything else as JSON; see [Bot.Typed].
	Input(data any)
	// Ask sends a request, encoded like an Input, and returns the handler's response. It returns an error if the
	// handler rejects the request, or if the bot was transferred before the request arrived.
	Ask(data any) ([]byte, error)
	// Receive waits for the room's next message and returns it. Only the last 64 unread messages are kept.
	Receive() []byte
	// Sleep pauses the bot for d.
	Sleep(d time.Duration)
}

// Main is the main function of a bot program. It assigns the given Bots to the simulated players round-robin.
//
// When started directly, the program runs one bot until it is interrupted. The bot connects to the limpet dev cluster,
// which issues its token, or to the gateway given by the -url flag. The program may define flags of its own.
func Main(bots ...Bot) {
	url := flag.String("url", "ws://127.0.0.1:8080", "gateway URL")
	ordered := flag.Bool(botproto.Flag, false, "read a load test from standard input (used by limpet load)")
	flag.Parse()
	log.SetFlags(0)
	if len(bots) == 0 {
		log.Fatal("bot.Main: no bots given")
	}
	for _, b := range bots {
		if b.Kind == "" || b.Play == nil {
			log.Fatal("bot.Main: every Bot needs a Kind and a Play function")
		}
	}
	if *ordered {
		out := os.Stdout
		os.Stdout = os.Stderr // keep the bots' own output out of the reports
		if err := runOrder(bots, os.Stdin, out); err != nil {
			log.Fatal(err)
		}
		return
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	told := 0
	alone := newSquad(bots, botproto.Order{Gateways: []string{*url}, Bots: 1})
	alone.alone = true
	alone.user = fmt.Sprintf("bot-%d", os.Getpid()) // unique, since several such programs may run
	alone.run(ctx, func(r botproto.Report) {
		if len(r.Errors) > told {
			told = len(r.Errors)
			log.Printf("errors: %q", slices.Sorted(maps.Keys(r.Errors))) // quoted, because errors may contain player input
		}
	})
}

// runOrder runs the load test that limpet load describes on in, until in is closed.
func runOrder(bots []Bot, in io.Reader, out io.Writer) error {
	signal.Ignore(os.Interrupt) // limpet load handles Ctrl-C, and then closes in
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400) // the bots would report their own pauses as the server's
	}
	var order botproto.Order
	lines := json.NewDecoder(in)
	if err := lines.Decode(&order); err != nil {
		return fmt.Errorf("read load test description: %w", err)
	}
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	go func() {
		defer stop()
		io.Copy(io.Discard, in)
	}()
	tell := json.NewEncoder(out)
	newSquad(bots, order).run(ctx, func(r botproto.Report) {
		if tell.Encode(r) != nil {
			stop() // limpet load has exited
		}
	})
	return nil
}

// encode returns the payload for a bot's input, request or join data.
func encode(data any) ([]byte, error) {
	switch v := data.(type) {
	case nil:
		return nil, nil
	case []byte:
		return v, nil
	case string:
		return []byte(v), nil
	}
	return json.Marshal(data)
}
