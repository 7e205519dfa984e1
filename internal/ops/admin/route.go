package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/wire"
)

const requestTimeout = 15 * time.Second // time limit of a request

// conversionTime lets a host convert the largest state to JSON and back. Package deletion relies on an import taking less
// than a minute in all.
const conversionTime = 40 * time.Second

// extraTime extends the time limits of the server and the client for some paths.
var extraTime = map[string]time.Duration{
	"/v1/move": 30 * time.Second, // for the room's running tasks

	opshttp.DataRoutes + "export":     conversionTime,
	opshttp.DataRoutes + "import":     conversionTime,
	opshttp.DataRoutes + "scan":       conversionTime,
	opshttp.DataRoutes + "bring-back": conversionTime,
}

// Route is an endpoint of the API, with the request type Q and the response type A. A POST carries the request in its
// body. A GET carries it in the URL query, with the fields' JSON names as parameters.
type Route[Q, A any] struct{ to target }

// target is a Route without its types.
type target struct {
	method, path string
	changes      bool // it can change the cluster
}

// Nothing is the request type of a route without arguments.
type Nothing struct{}

// route declares the endpoint "METHOD PATH", which every node serves. role is the role that it requires.
func route[Q, A any](role opshttp.Role, pattern string,
	answer func(*server, context.Context, Q) (A, error)) Route[Q, A] {
	return serve[Q, A](role, pattern, func(s *server) http.Handler {
		return jsonHandler(func(r *http.Request) (any, error) {
			var q Q
			if err := readRequest(r, &q); err != nil {
				return nil, err
			}
			came := time.Now()
			a, err := answer(s, r.Context(), q)
			if r.Method == http.MethodPost {
				s.recordCommand(r.Context(), came, strings.TrimPrefix(r.URL.Path, "/v1/"), q, err)
			}
			return a, err
		})
	})
}

// relay declares an endpoint whose response comes from another node and is forwarded unchanged.
func relay[Q, A any](role opshttp.Role, pattern string,
	answer func(*server, context.Context, Q) (api.Relayed[A], error)) Route[Q, A] {
	return Route[Q, A](route(role, pattern, answer))
}

// toNode declares an endpoint that executes call on one node. find returns that node and the command.
func toNode[Q, O, A any](role opshttp.Role, pattern string, call Call[O, A],
	find func(*server, context.Context, Q) (*directory.Node, O, error)) Route[Q, A] {
	return relay(role, pattern, func(s *server, ctx context.Context, q Q) (a api.Relayed[A], err error) {
		n, cmd, err := find(s, ctx, q)
		if err != nil {
			return a, err
		}
		return call.at(ctx, s, n, cmd)
	})
}

// routes holds one function per declared endpoint, which registers it on a server.
var routes []func(*server)

func serve[Q, A any](role opshttp.Role, pattern string, handler func(*server) http.Handler) Route[Q, A] {
	routes = append(routes, func(s *server) { s.Ops.HandleRole(role, pattern, handler(s)) })
	method, path, _ := strings.Cut(pattern, " ")
	return Route[Q, A]{target{method, path, method == http.MethodPost && role != opshttp.RoleRead}}
}

// reasonHeader carries the reason.Code of an error response, if it has one.
const reasonHeader = "Limpet-Reason"

// jsonHandler responds with the result as JSON, or with the error and a matching status.
func jsonHandler(answer func(*http.Request) (any, error)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), requestTimeout+extraTime[r.URL.Path])
		defer cancel()
		v, err := answer(r.WithContext(ctx))
		if opshttp.ByModerator(ctx) {
			v, err = withoutAddresses(v, err)
		}
		if err != nil {
			if why := reason.Of(err); why != reason.None {
				w.Header().Set(reasonHeader, string(why))
			}
			opshttp.WriteError(w, statusOf(err), err.Error())
			return
		}
		opshttp.WriteJSON(w, http.StatusOK, v)
	})
}

func statusOf(err error) int {
	if errors.Is(err, errAddressForbidden) {
		return http.StatusForbidden
	}
	var e *wire.Error
	if !errors.As(err, &e) {
		return http.StatusBadGateway
	}
	switch e.Code {
	case wire.CodeBadRequest, wire.CodeUnknownKind:
		return http.StatusBadRequest
	case wire.CodeNoRoom:
		return http.StatusNotFound
	case wire.CodeBusy, wire.CodeRoomExists:
		return http.StatusConflict
	}
	return http.StatusServiceUnavailable
}

// readRequest decodes a request into q, and checks that the caller may make it.
func readRequest(r *http.Request, q any) error {
	var err error
	if r.Method == http.MethodPost {
		var body []byte
		if body, err = opshttp.ReadBody(r, opshttp.RequestLimit(r)); err == nil {
			_, err = api.DecodeBody(body, q)
		}
	} else {
		err = fromValues(r.URL.Query(), q)
	}
	if err == nil {
		return checkModerator(r.Context(), q)
	}
	if field, ok := strings.CutPrefix(err.Error(), "json: unknown field "); ok { // encoding/json has no type for it
		return reason.RefuseFor(reason.UnknownField, field)
	}
	return wire.Refuse(wire.CodeBadRequest, "request: "+err.Error())
}

// fromValues and toValues convert between a request and a URL query. Fields that are not strings need the option
// "string" in their JSON tag.
func fromValues(from url.Values, q any) error {
	for name := range from {
		raw, err := json.Marshal(map[string]string{name: from.Get(name)})
		if err != nil {
			return err
		}
		if json.Unmarshal(raw, q) != nil {
			return fmt.Errorf("invalid %s: %.40q", name, from.Get(name))
		}
	}
	return nil
}

func toValues(q any) (url.Values, error) {
	raw, err := json.Marshal(q)
	if err != nil {
		return nil, err
	}
	var fields map[string]string
	if err := json.Unmarshal(raw, &fields); err != nil {
		return nil, err
	}
	to := url.Values{}
	for name, value := range fields {
		to.Set(name, value)
	}
	return to, nil
}
