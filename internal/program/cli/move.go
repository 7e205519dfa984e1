package cli

import (
	"context"
	"fmt"

	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
)

func runMove(ctx context.Context, args []string, std Streams) int {
	return roomCommand(ctx, args, std, "move", "KIND/ROOM HOST",
		"Migrates a live room to another host, with a short pause.", nil,
		func(ctx context.Context, o *opsFlags, given []string) error {
			m, err := admin.Move.Call(ctx, &o.Client, api.MoveRequest{Room: given[0], To: given[1]})
			if err != nil {
				return err
			}
			return o.say(std.Out, m, func() error {
				_, err := fmt.Fprintf(std.Out, "%s migrated from %s to %s in %.1f ms, epoch %d\n", m.Room, m.From, m.To,
					m.Pause, m.Epoch)
				return err
			})
		})
}
