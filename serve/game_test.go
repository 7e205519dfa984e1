//go:build linux

package serve

import (
	"cmp"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"slices"
	"testing"
	"testing/fstest"
	"time"

	"github.com/limpet-games/limpet/internal/ops/signin"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/host"
)

// variant describes a build of the test game. This test's executable is that build if the variant is appended to it.
type variant struct {
	Version      string
	Name         string `json:",omitempty"`
	Commit       string `json:",omitempty"`
	Kind         string `json:",omitempty"` // served in place of count
	Fault        string `json:",omitempty"` // load, start (which a rehearsal does not notice), exit, or later (once a file exists)
	StateVersion uint32 `json:",omitempty"`
	OneWay       bool   `json:",omitempty"`
	Renames      bool   `json:",omitempty"` // a sale has an Ask instead of a Price
	Forgets      bool   `json:",omitempty"` // it has no place for the count
	Accounts     bool   `json:",omitempty"` // it passes for a game with accounts
	Vault        string `json:",omitempty"` // it serves vaultGame instead, with that flaw or "none"
	Port         string `json:",omitempty"` // on which its main function listens
	Plain        *int   `json:",omitempty"` // it serves plainGame instead, after that many edits

	KeepFor time.Duration `json:",omitempty"`
}

const variantBytes = 256

func TestMain(m *testing.M) {
	if v, err := ownVariant(); err == nil {
		v.run()
	}
	os.Exit(m.Run())
}

func ownVariant() (v variant, err error) {
	file, size, err := openExecutable(self)
	if err != nil {
		return v, err
	}
	raw := make([]byte, variantBytes)
	_, err = file.ReadAt(raw, size-variantBytes)
	return v, errors.Join(err, file.Close(), json.Unmarshal(raw, &v))
}

// asset returns the name of a build's script.
func asset(version string) string { return fmt.Sprintf("main.%016x.js", version) }

// run is the game's generated init function, and its main function, which has a flag of its own.
func (v variant) run() {
	if period, err := time.ParseDuration(os.Getenv("PROBE_PERIOD")); err == nil {
		probePeriod = period
	}
	signalCanary = 0
	signin.InProgram = v.Accounts
	if !slices.Contains(os.Args, "-") && !slices.Contains(os.Args, "ps") && !slices.Contains(os.Args, "--json") {
		fmt.Println("the banner of a library")
	}
	Main(Game{Name: v.Name, Version: v.Version, Commit: v.Commit, Notices: "the licences\n", Pages: fstest.MapFS{
		"index.html":     {Data: []byte("page " + v.Version)},
		asset(v.Version): {Data: []byte("script " + v.Version)},
	}})
	fmt.Print("the game starts...")
	own := flag.NewFlagSet("game", flag.ExitOnError)
	word, args := own.String("word", "", ""), os.Args[1:]
	if len(args) > 1 && args[0] == "--word" {
		_, args = own.Parse(args[:2]), args[2:]
	}
	exits := v.Fault == "exit" || v.Fault == "later" && !absent("broken")
	if exits && !slices.Contains(args, "describe") && !slices.Contains(args, "rehearse") {
		panic("this build cannot be a host")
	}
	if v.Port != "" {
		l, err := net.Listen("tcp", v.Port)
		if err != nil {
			log.Fatal(err)
		}
		go func() { _, _ = l.Accept() }() // keeps it open
	}
	if v.Vault != "" {
		os.Exit(host.Command(args, os.Stdout, os.Stderr, vaultGame(v.Vault)...))
	}
	if v.Plain != nil {
		os.Exit(host.Command(args, os.Stdout, os.Stderr, plainGame(*v.Plain)...))
	}
	kind := rooms.Kind{Name: cmp.Or(v.Kind, "count"), StateVersion: v.StateVersion, OneWay: v.OneWay, New: func() rooms.Handler {
		c := &counter{variant: v, word: *word, rehearsal: slices.Contains(args, "rehearse")}
		if v.Forgets {
			return struct {
				statelessCounter `cbor:"-"`
			}{c}
		}
		if v.StateVersion > 1 && !v.OneWay {
			return downgrader{c}
		}
		return c
	}}
	kind.KeepFor, kind.Routes = v.KeepFor, []rooms.Route{rooms.OnJoin(statelessCounter.Join), rooms.OnInput(statelessCounter.Input)}
	host.HandleFunc("GET /route", func(w http.ResponseWriter, r *http.Request) {
		if resp, err := host.Backend(r).Get("/api/v1/rooms"); err == nil {
			_, _ = fmt.Fprint(w, "route ", v.Version, " ", resp.StatusCode)
		}
	})
	os.Exit(host.Command(args, os.Stdout, os.Stderr, kind, v.shop()))
}

// shop is a kind that lists the prices in its joins, inputs and requests.
func (v variant) shop() rooms.Kind {
	if v.Renames {
		type Sell struct{ Ask int }
		return shopOf(func(s Sell) int { return s.Ask })
	}
	type Sell struct{ Price int }
	return shopOf(func(s Sell) int { return s.Price })
}

type shop struct {
	rooms.Base
	Sales []int
}

func (s *shop) State() any { return s }

func shopOf[In any](price func(In) int) rooms.Kind {
	sell := func(s *shop, _ rooms.Room, _ rooms.Member, in In) error {
		s.Sales = append(s.Sales, price(in))
		return nil
	}
	list := func(s *shop, r rooms.Room, m rooms.Member, in In) (*[]int, error) { return &s.Sales, sell(s, r, m, in) }
	return rooms.Kind{Name: "shop", Durability: rooms.Journal(), New: func() rooms.Handler { return new(shop) },
		Routes: []rooms.Route{rooms.OnJoin(sell), rooms.OnInput(sell), rooms.OnRequest(list)}}
}

// counter counts inputs, and responds to each with a reply.
type counter struct {
	variant   `cbor:"-"`
	word      string `cbor:"-"`
	rehearsal bool   `cbor:"-"`
	count     int
}

type reply struct {
	Build, User, Word, Variable string
	Count                       int
}

func (c *counter) State() any                                     { return &c.count }
func (c *counter) Join(rooms.Room, rooms.Member, []byte) error    { return nil }
func (c *counter) Leave(rooms.Room, rooms.Member, rooms.Reason)   {}
func (c *counter) Upgrade(_ uint32, decode func(any) error) error { return decode(&c.count) }

func (c *counter) Start(rooms.Room, rooms.Start) {
	if c.Fault == "load" || c.Fault == "start" && !c.rehearsal {
		panic("this build cannot start a room")
	}
}

// Input crashes the whole process if it names a file, which it removes.
func (c *counter) Input(r rooms.Room, m rooms.Member, data []byte) error {
	if len(data) > 0 && os.Remove(string(data)) == nil {
		go func() { panic("a goroutine of the game") }()
		select {}
	}
	c.count++
	raw, err := json.Marshal(reply{c.Version, m.User(), c.word, os.Getenv("GAME_VARIABLE"), c.count})
	if err != nil {
		panic(err)
	}
	r.All().Send(raw)
	return nil
}

type downgrader struct{ *counter }

func (d downgrader) Downgrade(uint32) (any, error) { return d.count, nil }

// statelessCounter is a counter without its state.
type statelessCounter interface {
	rooms.Handler
	Join(rooms.Room, rooms.Member, []byte) error
	Input(rooms.Room, rooms.Member, []byte) error
}
