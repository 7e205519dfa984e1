package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strconv"

	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// showState prints a room's shared state, as all members or one member see it.
func (o *opsFlags) showState(ctx context.Context, out io.Writer, room, member string) error {
	var a api.RoomState
	var err error
	if member == "" {
		a, err = admin.GetRoomState.Call(ctx, &o.Client, api.RoomName{Room: room})
	} else {
		var id uint64
		if id, err = strconv.ParseUint(member, 10, 64); err == nil {
			a, err = admin.GetMemberState.Call(ctx, &o.Client, api.MemberName{Room: room, Member: id})
		}
	}
	if err != nil {
		return err
	}
	return o.say(out, a, func() error { return printState(out, a) })
}

// maxFieldsPrinted limits the fields in the traffic breakdown.
const maxFieldsPrinted = 10

func printState(out io.Writer, a api.RoomState) error {
	if string(a.State) == "null" {
		fmt.Fprintf(out, "%s has no shared state\n", a.Room)
		return nil
	}
	var b bytes.Buffer
	if err := json.Indent(&b, a.State, "", "  "); err != nil {
		return fmt.Errorf("state of %s: %w", a.Room, err)
	}
	fmt.Fprintf(out, "%s\n", escapeJSON(b.Bytes()))
	if len(a.Fields) == 0 {
		return nil
	}
	fmt.Fprintf(out, "\ntraffic by field, of %d bytes sent:\n", a.Sent)
	rest := 1.0
	for i, f := range a.Fields {
		if f.Field == "" || i >= maxFieldsPrinted || f.Share < 0.005 {
			continue
		}
		rest -= f.Share
		fmt.Fprintf(out, "%4.0f %%  %s\n", 100*f.Share, f.Field)
	}
	_, err := fmt.Fprintf(out, "%4.0f %%  messages and overhead\n", 100*max(0, rest))
	return err
}
