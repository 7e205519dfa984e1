package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/wire"
)

// play takes a gateway's URL, "leave" or "stay", and then arguments of the form ROOM=ACTION,ACTION... It waits until each
// action is durable, and prints a line with each room's ID and state. With "stay", it then prints "staying", and blocks.
func play(args []string) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	seen := make(chan string, 1)
	c, err := client.Dial(ctx, client.Config{URLs: args[:1], OnEvent: func(_ *client.Room, e client.Event) {
		if m, ok := e.(*client.Message); ok {
			seen <- string(m.Payload)
		}
	}})
	if err != nil {
		return err
	}
	defer c.Close()
	stays := args[1] == "stay"
	for _, arg := range args[2:] {
		id, inputs, _ := strings.Cut(arg, "=")
		kind, name, _ := strings.Cut(id, "/")
		room, err := c.Join(ctx, wire.ModeJoinOrCreate, kind, name, nil)
		if err != nil {
			return fmt.Errorf("join %s: %w", id, err)
		}
		if inputs == "close" {
			if _, err := room.Send([]byte(inputs)); err != nil {
				return err
			}
			_ = room.Settle(ctx) // the room ends the membership
			continue
		}
		for input := range strings.FieldsSeq(strings.ReplaceAll(inputs, ",", " ") + " look") {
			if _, err = room.Send([]byte(input)); err == nil {
				err = room.Settle(ctx)
			}
			if err != nil {
				return fmt.Errorf("%s in %s: %w", input, id, err)
			}
		}
		select {
		case state := <-seen:
			fmt.Println(id, state)
		case <-ctx.Done():
			return fmt.Errorf("look at %s: %w", id, ctx.Err())
		}
		if !stays {
			if err := room.Leave(ctx); err != nil {
				return fmt.Errorf("leave %s: %w", id, err)
			}
		}
	}
	if stays {
		fmt.Fprintln(os.Stderr, "staying")
		time.Sleep(time.Hour)
	}
	return nil
}
