//go:build integration

package integration

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/programs/values/sample"
	"github.com/limpet-games/limpet/wire"
)

var engineClient = flag.String("values.client", "", "the command of a game engine's client for TestValuesArriveAsSent, which gets the server's URL")

// valueRows has what each field of sample.Values looks like. A client prints "WAY FIELD VALUE" for each way and field.
var valueRows = []struct {
	field, inGo string
	inJS        string // as JSON, if it differs from inGo
	// These are set for the types that clients without Go's types get in two forms.
	inState, inJSON string
}{
	{field: "flag", inGo: "true"},
	{field: "small", inGo: "-128"},
	{field: "safe", inGo: "9007199254740991"},
	{field: "odd", inGo: "9007199254740993", inJS: `"9007199254740993"`},
	{field: "round", inGo: "76561198000000000", inJS: `"76561198000000000"`},
	{field: "least", inGo: "-9223372036854775808", inJS: `"-9223372036854775808"`},
	{field: "most", inGo: "18446744073709551615", inJS: `"18446744073709551615"`},
	{field: "seed", inGo: "5", inJS: `"5"`},
	{field: "maybe", inGo: "9223372036854775807", inJS: `"9223372036854775807"`},
	{field: "party", inGo: "[1 76561198000000001]", inJS: `[1,"76561198000000001"]`},
	{field: "ranks", inGo: "map[76561198000000001:2]", inJS: `[["76561198000000001",2]]`},
	{field: "hand", inGo: "[1 200]", inJS: "[1,200]"},
	{field: "pair", inGo: "[3 4]", inJS: "[3,4]"},
	{field: "ratio", inGo: "0.5"},
	{field: "riches", inGo: "1000000000000000000"},
	{field: "name", inGo: `é" 76561198000000001`, inJS: `"é\" 76561198000000001"`},
	{field: "gold", inGo: "7"},
	{field: "blob", inGo: "[1 2]", inState: "[1 2]", inJSON: "AQI="},
	{field: "wait", inGo: "2s", inState: "2000", inJSON: "2000000000"},
	{field: "at", inGo: "2027-01-15T08:00:00Z", inState: "1800000000000", inJSON: "2027-01-15T08:00:00Z"},
}

// TestValuesArriveAsSent has each Go type against each way to travel. test/engines runs it for C# and Godot.
func TestValuesArriveAsSent(t *testing.T) {
	ctx := testContext(t)
	server, err := cluster.Serve(ctx, cluster.ServeConfig{Game: program(t, "test/programs/values"), Dir: t.TempDir(), Flags: []string{"--hosts", "1"}})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := server.Stop(); err != nil {
			t.Error(err)
		}
	}()
	run := func(command ...string) (string, error) {
		cmd := exec.CommandContext(ctx, command[0], append(command[1:], server.URL)...)
		cmd.Stderr = os.Stderr
		out, err := cmd.Output()
		return string(out), err
	}
	clients := map[string]func() (string, error){
		"Go":         func() (string, error) { return valuesInGo(ctx, server.URL) },
		"JavaScript": func() (string, error) { return run("node", "../../web/test/values.mjs") },
	}
	if *engineClient != "" {
		clients = map[string]func() (string, error){"engine": func() (string, error) { return run(strings.Fields(*engineClient)...) }}
	}
	for name, play := range clients {
		t.Run(name, func(t *testing.T) {
			printed, err := play()
			if err != nil {
				t.Fatalf("%v\n%s", err, printed)
			}
			checkValues(t, name, "\n"+printed)
		})
	}
}

func checkValues(t *testing.T, language, printed string) {
	check := func(way, field, want string) {
		t.Helper()
		_, rest, _ := strings.Cut(printed, "\n"+way+" "+field+" ")
		if got, _, _ := strings.Cut(rest, "\n"); got != want {
			t.Errorf("%s in the %s: got %s, want %s", field, way, got, want)
		}
	}
	for _, row := range valueRows {
		state, other := row.inGo, row.inGo
		switch language {
		case "JavaScript":
			state, other = cmp.Or(row.inState, row.inJS, row.inGo), cmp.Or(row.inJSON, row.inJS, row.inGo)
		case "engine":
			state, other = cmp.Or(row.inState, row.inGo), cmp.Or(row.inJSON, row.inGo)
		}
		check("state", row.field, state)
		for _, way := range []string{"response", "message", "http"} {
			check(way, row.field, other)
		}
		for _, way := range []string{"join", "input", "request", "command"} { // as the room describes them
			check(way, row.field, row.inGo)
		}
	}
}

// valuesInGo plays the part of web/test/values.mjs with the Go client.
func valuesInGo(ctx context.Context, url string) (string, error) {
	told := make(chan []byte, 1)
	c, err := client.Dial(ctx, client.Config{URLs: []string{url}, Guest: client.NewGuest, OnEvent: func(_ *client.Room, e client.Event) {
		if m, ok := e.(*client.Message); ok {
			told <- bytes.Clone(m.Payload)
		}
	}})
	if err != nil {
		return "", err
	}
	defer c.Close()
	first, err := c.Join(ctx, wire.ModeJoinOrCreate, "sample", "go-first", nil)
	if err != nil {
		return "", err
	}
	var state sample.State
	var response, echoed sample.Values
	var message sample.Told
	var report string
	request := func(room *client.Room, in, out any) error {
		data, err := room.Request(ctx, mustEncode(in))
		return cmp.Or(err, json.Unmarshal(data, out))
	}
	if err := request(first, sample.Get{}, &response); err != nil {
		return "", err
	}
	if err := errors.Join(first.Sees(&state), json.Unmarshal(<-told, &message)); err != nil {
		return "", err
	}
	second, err := c.Join(ctx, wire.ModeJoinOrCreate, "sample", "go", mustEncode(sample.Hello{Values: &state.Values}))
	if err != nil {
		return "", err
	}
	resp, err := http.Post("http"+strings.TrimPrefix(url, "ws")+"/echo/go", "application/json", bytes.NewReader(mustEncode(sample.Echo{Values: response})))
	if err != nil {
		return "", err
	}
	body, errRead := io.ReadAll(resp.Body)
	_, errSend := second.Send(mustEncode(sample.Put{Values: state.Values}))
	err = errors.Join(errRead, resp.Body.Close(), json.Unmarshal(body, &echoed), errSend, request(second, sample.Report{Values: response}, &report))
	return state.Values.Lines("state") + response.Lines("response") + message.Values.Lines("message") + echoed.Lines("http") + report, err
}

func mustEncode(v any) []byte {
	data, err := rooms.Encode(v)
	if err != nil {
		panic(err)
	}
	return data
}
