package cli

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/alert"
)

func runTestAlert(ctx context.Context, args []string, std Streams) int {
	var o opsFlags
	f := flags.New("limpet test-alert", "Has the running server send a test message to its --alert-url, and a heartbeat to its --heartbeat-url.")
	o.register(f)
	if status, ok := o.parse(f, args, std); !ok {
		return status
	}
	t, err := admin.TestAlert.Call(ctx, &o.Client, admin.Nothing{})
	if err != nil {
		return std.Status("test-alert", err)
	}
	var report string
	describe := func(what, flag string, d *alert.Delivery) {
		switch {
		case d == nil:
			report += fmt.Sprintf("%s has no %s\n", t.Node, flag)
		case d.Error == "":
			report += fmt.Sprintf("%s sent %s to %s\n", t.Node, what, d.Host)
		default:
			err = errors.Join(err, fmt.Errorf("%s cannot send %s: %s", t.Node, what, d.Error))
		}
	}
	describe("a test message", "--alert-url", t.Alert)
	describe("a heartbeat", "--heartbeat-url", t.Heartbeat)
	return std.Status("test-alert", errors.Join(err, o.say(std.Out, t, func() error {
		_, err := io.WriteString(std.Out, report)
		return err
	})))
}
