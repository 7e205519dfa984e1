package host

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/admit"
	"github.com/limpet-games/limpet/rooms/internal/kind/gamedata"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/wire"
)

// routeSender is the sender that rooms see for a Lookup.
const routeSender = "limpet.http/route"

// Lookup reads from the room with the ID to (KIND/NAME), for a handler of [Handle] that is serving r. The room's
// [rooms.OnMessage] function receives msg, from "limpet.http/route", and its reply is decoded into reply.
//
// The rules of [rooms.Applicant.Lookup] apply: the function may be called more than once, so it must change nothing.
// Lookup gives up after 5 seconds.
func Lookup(r *http.Request, to string, msg, reply any) error {
	s, ok := r.Context().Value(servicesKey{}).(*services)
	if !ok {
		return errNotForwarded
	}
	ctx, cancel := context.WithTimeout(r.Context(), admit.Timeout)
	defer cancel()
	return admit.LookUp(ctx, s.lookUp, routeSender, to, msg, reply)
}

// Call sends a command to the room with the ID to (KIND/NAME), for a handler of [Handle] that is serving r. The room's
// [rooms.OnCommand] function handles it at most once, also if its host crashes. When its changes are durable, Call
// decodes its response into response, unless that is nil.
//
// The error wraps a [*rooms.Refusal] if the function has returned one, and [rooms.ErrNoRoom] if the room does not
// exist. After other errors, the command may have taken effect.
func Call(r *http.Request, to string, command, response any) error {
	if err := call(r, to, command, response); err != nil {
		return fmt.Errorf("call %.200s: %w", to, err)
	}
	return nil
}

func call(r *http.Request, to string, command, response any) error {
	id, err := wire.ParseRoom(to)
	if err != nil {
		return err
	}
	data, err := rooms.Encode(command)
	if err != nil {
		return err
	}
	path := "/api/v1/rooms/" + id.Kind() + "/" + url.PathEscape(id.Name()) + "/commands"
	req, err := http.NewRequestWithContext(r.Context(), http.MethodPost, path, bytes.NewReader(data))
	if err != nil {
		return err
	}
	req.Header.Set("Idempotency-Key", rand.Text()) // so that the node repeats the command after a crash
	resp, err := Backend(r).Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }() // it is in memory
	if data, err = io.ReadAll(resp.Body); err != nil {
		return err
	}
	if resp.StatusCode != http.StatusOK {
		return problemOf(resp.Status, data)
	}
	if response == nil || len(data) == 0 {
		return nil
	}
	// The command has taken effect, so its caller is better off without a field than with an error.
	return gamedata.Decode(route.Screened(data), response, "", nil)
}

// problemOf returns the error for a response of the backend API.
func problemOf(status string, body []byte) error {
	var p struct{ Code, Detail string }
	switch err := json.Unmarshal(body, &p); {
	case err != nil:
		return fmt.Errorf("status %s", status)
	case p.Code == wire.CodeRefused.String():
		return rooms.Refuse(p.Detail)
	case p.Code == wire.CodeNoRoom.String():
		return rooms.ErrNoRoom
	}
	return fmt.Errorf("%s: %s", p.Code, p.Detail)
}
