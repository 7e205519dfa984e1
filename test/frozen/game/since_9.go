package main

import (
	"context"
	"fmt"
	"os"
	"testing/fstest"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/program/cli"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/serve"
)

func init() {
	beforeHost = func() {
		serve.Main(serve.Game{Name: "frozen", Version: build, Pages: fstest.MapFS{"index.html": {Data: []byte("the game")}}})
	}
	commands["guest"], commands["limpet"] = guest, limpet
	actions["alarm"] = func(_ *purse, r rooms.Room, _ rooms.Member) error {
		return rooms.SetAlarm(r, "alarm", r.Now().Add(3*time.Minute))
	}
	actions["give"] = func(_ *purse, r rooms.Room, _ rooms.Member) error {
		return rooms.Send(r, "purse/friend", []byte("gem"))
	}
}

// guest takes a gateway's URL and a guest token, and prints the user's name and the token to keep.
func guest(args []string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	c, err := client.Dial(ctx, client.Config{URLs: args[:1], Guest: args[1]})
	if err != nil {
		return err
	}
	defer c.Close()
	fmt.Println(c.User(), c.Guest())
	return nil
}

// limpet runs an operators' command of the program limpet, whose backup and restore differ from a game's.
func limpet(args []string) error {
	program := cli.Program{Name: "limpet", Groups: cli.Operations(nil)}
	if status := program.Run(context.Background(), args, cli.Streams{In: os.Stdin, Out: os.Stdout, Err: os.Stderr}); status != 0 {
		return fmt.Errorf("exit status %d", status)
	}
	return nil
}
