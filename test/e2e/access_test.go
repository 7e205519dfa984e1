//go:build e2e

package e2e

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/wire"
)

// told is one line of clients/listen.mjs.
type told struct {
	Event, Text, Reason string
	Everybody           bool
	RetryMS             int64 `json:"retryMs"`
}

// listen has the JavaScript client join a room, and returns what operators tell it.
func listen(t *testing.T, ctx context.Context, c *cluster.Cluster, room wire.RoomID, token string) <-chan told {
	t.Helper()
	cmd := exec.CommandContext(ctx, "node", append([]string{"clients/listen.mjs", room.Kind(), room.Name(), token}, c.URLs()...)...)
	cmd.Stderr = t.Output()
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	lines := make(chan told, 16)
	go func() {
		defer close(lines)
		for in := bufio.NewScanner(out); in.Scan(); {
			var l told
			if json.Unmarshal(in.Bytes(), &l) == nil {
				lines <- l
			}
		}
		_ = cmd.Wait() // it is killed at the end
	}()
	return lines
}

func ticketFor(t *testing.T, b *backend, room, user string) string {
	t.Helper()
	var a struct{ Ticket string }
	_, answer := b.ask("POST", "/rooms/"+room+"/tickets", "", `{"user":"`+user+`"}`)
	if err := json.Unmarshal([]byte(answer), &a); err != nil || a.Ticket == "" {
		t.Fatalf("ticket: %s", answer)
	}
	return a.Ticket
}

// TestOrdersOutlastEveryProcess bans a user and closes the game for maintenance, kills all processes, the store's too,
// and finds both in force, while a player comes back to a game that goes on.
func TestOrdersOutlastEveryProcess(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 2, 1)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	const room = wire.RoomID("chat/finals")
	b := &backend{t: t, ctx: ctx, url: c.Hosts[0].Ops("/api/v1")}
	operator := &admin.Client{URLs: []string{c.Gateways[0].Ops("")}}
	anns, bobs, carls := ticketFor(t, b, string(room), "ann"), ticketFor(t, b, string(room), "bob"), ticketFor(t, b, string(room), "carl")

	notices := make(chan client.Notice, 4)
	back := make(chan string, 64)
	ann, err := client.Dial(ctx, client.Config{URLs: c.URLs(), Token: []byte(anns), OnEvent: func(_ *client.Room, e client.Event) {
		switch e := e.(type) {
		case *client.Notice:
			notices <- *e
		case *client.Resumed:
			back <- "resumed"
		case *client.Left:
			back <- "left: " + e.Text
		}
	}})
	if err != nil {
		t.Fatal(err)
	}
	defer ann.Close()
	game, err := ann.Join(ctx, wire.ModeJoinOrCreate, room.Kind(), room.Name(), nil)
	if err != nil {
		t.Fatal(err)
	}
	bob := listen(t, ctx, c, room, bobs)
	if l := <-bob; l.Event != "joined" {
		t.Fatalf("bob: %+v", l)
	}

	const text = `We <b>restart</b> in five minutes`
	if a, err := admin.Notify.Call(ctx, operator, api.Notice{Text: text}); err != nil || a.Heard != 2 {
		t.Errorf("notice: %+v, %v", a, err)
	}
	if n := <-notices; n != (client.Notice{Text: text, Everybody: true}) {
		t.Errorf("ann heard %+v", n)
	}
	if l := <-bob; l != (told{Event: "notice", Text: text, Everybody: true}) {
		t.Errorf("bob heard %+v", l)
	}
	if a, err := admin.SetBan.Call(ctx, operator, api.BanOrder{User: "bob", For: 3600, Reason: "insults"}); err != nil ||
		a.Connections != 1 || len(a.Rooms) != 1 || a.Answered != 3 {
		t.Errorf("ban: %+v, %v", a, err)
	}
	if l := <-bob; l.Event != "closed" || l.Reason != "banned" || !strings.HasSuffix(l.Text, ": insults") || l.RetryMS < 3_000_000 {
		t.Errorf("bob heard %+v", l)
	}
	if a, err := admin.SetMaintenance.Call(ctx, operator, api.MaintenanceOrder{On: true, Message: "back at nine"}); err != nil || a.Players != 1 {
		t.Errorf("maintenance: %+v, %v", a, err)
	}

	for _, p := range append(append([]*cluster.Process{c.Redis}, c.Hosts...), c.Gateways...) {
		p.Signal(syscall.SIGKILL)
	}
	if err := c.StartRedis(ctx); err != nil {
		t.Fatal(err)
	}
	for _, p := range append(c.Hosts[:len(c.Hosts):len(c.Hosts)], c.Gateways...) {
		if err := p.Start(); err != nil {
			t.Fatal(err)
		}
	}
	if how := <-back; how != "resumed" {
		t.Errorf("ann, who plays: %s", how)
	}
	if err := c.Gateways[0].Ready(ctx); err != nil { // it knows who is banned
		t.Fatal(err)
	}
	refused := func(user, ticket string, want wire.Code) {
		t.Helper()
		one, err := client.Dial(ctx, client.Config{URLs: c.URLs(), Token: []byte(ticket)})
		if err == nil {
			defer one.Close()
			_, err = one.Join(ctx, wire.ModeJoinOrCreate, room.Kind(), room.Name(), nil)
		}
		var e *wire.Error
		if !errors.As(err, &e) || e.Code != want {
			t.Errorf("%s: %v, want %s", user, err, want)
		}
	}
	refused("bob", bobs, wire.CloseBanned)
	refused("carl", carls, wire.CodeMaintenance)

	if err := game.Leave(ctx); err != nil {
		t.Errorf("ann's game did not end: %v", err)
	}
	for a := (admin.MaintenanceState{Players: 1}); a.Players > 0; {
		if a, err = admin.GetMaintenance.Call(ctx, operator, admin.Nothing{}); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := admin.SetMaintenance.Call(ctx, operator, api.MaintenanceOrder{}); err != nil {
		t.Error(err)
	}
	if _, err := admin.Unban.Call(ctx, operator, api.UnbanOrder{User: "bob"}); err != nil {
		t.Error(err)
	}
	if l := <-listen(t, ctx, c, room, bobs); l.Event != "joined" {
		t.Errorf("bob, whose ban is lifted: %+v", l)
	}
}
