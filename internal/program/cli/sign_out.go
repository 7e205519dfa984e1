package cli

import (
	"context"
	"fmt"

	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
)

func runSignOut(ctx context.Context, args []string, std Streams) int {
	var o opsFlags
	f := flags.New("limpet sign-out", "Signs a user out on all devices. The user keeps the account, and can sign in again if it has a login. Returns once durable.")
	f.Operands("USER", 1, 1)
	o.register(f)
	if status, ok := o.parse(f, args, std); !ok {
		return status
	}
	user := f.Args()[0]
	a, err := admin.SignOut.Call(ctx, &o.Client, api.UserOrder{User: user})
	if err == nil {
		err = o.say(std.Out, a, func() error {
			text := display.Printable(user) + " is signed out everywhere"
			if len(a.Logins) == 0 {
				text += ", and has no login to come back with: restoring the room limpet.account/USER undoes this"
			}
			_, err := fmt.Fprintln(std.Out, text)
			return err
		})
	}
	return std.Status("sign-out", err)
}
