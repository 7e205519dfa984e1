package backend

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/dispatch"
	"github.com/limpet-games/limpet/wire"
)

// prefix is the path prefix of version 1 of the API.
const prefix = opshttp.BackendPath + "v1"

// maxBody is the maximum size of a JSON request. Its settings alone may have wire.MaxPayload bytes.
const maxBody = wire.MaxPayload + 32<<10

// requestTimeout limits a whole request, including its retries.
const requestTimeout = 15 * time.Second

// lookupTimeout limits a lookup without which a request can still be answered.
const lookupTimeout = 2 * time.Second

// Nothing is the type of an absent request or response body.
type Nothing struct{}

// raw is a body that is passed through unchanged.
type raw []byte

// endpoint describes one operation of the API.
type endpoint struct {
	method, path    string
	request, answer reflect.Type // Nothing if there is no body
	status          int          // on success
	fails           []wire.Code  // the error codes that it can return
	serve           func(*server, *http.Request) (any, error)
}

var endpoints []endpoint

// commonErrors are the codes that every endpoint can return.
var commonErrors = []wire.Code{wire.CodeBadRequest, wire.CodeBusy, wire.CodeUnavailable, wire.CodeTimeout}

// handle declares the endpoint "METHOD PATH". Q is decoded from the body of a POST, and otherwise from the URL query.
func handle[Q, A any](pattern string, status int, answer func(*server, *http.Request, Q) (A, error),
	fails ...wire.Code) endpoint {
	method, path, _ := strings.Cut(pattern, " ")
	b := endpoint{method: method, path: path, request: reflect.TypeFor[Q](), answer: reflect.TypeFor[A](),
		status: status, fails: slices.Concat(commonErrors, fails),
		serve: func(s *server, r *http.Request) (any, error) {
			var q Q
			if err := readRequest(r, &q); err != nil {
				return nil, err
			}
			return answer(s, r, q)
		}}
	endpoints = append(endpoints, b)
	return b
}

// server implements the endpoints.
type server struct{ Config }

// Mux registers handlers together with the role that they require. *opshttp.Server implements it.
type Mux interface {
	HandleRole(role opshttp.Role, pattern string, h http.Handler)
}

// Register adds the API's handlers to mux.
func Register(mux Mux, cfg Config) {
	s := &server{cfg}
	took := prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: "limpet_backend_request_seconds",
		Help:    "Duration of backend API requests, by request and status.",
		Buckets: prometheus.ExponentialBuckets(0.001, 2, 15)}, []string{"request", "status"})
	cfg.Metrics.MustRegister(took)
	for _, b := range endpoints {
		name := b.method + " " + b.path
		mux.HandleRole(opshttp.RoleBackend, b.method+" "+prefix+b.path, http.HandlerFunc(
			func(w http.ResponseWriter, r *http.Request) {
				began := time.Now()
				status := s.respond(w, r, &b)
				took.WithLabelValues(name, strconv.Itoa(status)).Observe(time.Since(began).Seconds())
			}))
	}
	mux.HandleRole(opshttp.RoleNone, "GET "+prefix+"/openapi.json", http.HandlerFunc(serveOpenAPI))
	mux.HandleRole(opshttp.RoleNone, opshttp.BackendPath, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		opshttp.WriteProblem(w, opshttp.Problem{Status: http.StatusNotFound, Code: "no_such_request",
			Detail: "no such endpoint; GET " + prefix + "/openapi.json lists them"})
	}))
}

func (s *server) respond(w http.ResponseWriter, r *http.Request, b *endpoint) (status int) {
	ctx, cancel := context.WithTimeout(r.Context(), requestTimeout)
	defer cancel()
	answer, err := b.serve(s, r.WithContext(ctx))
	if err != nil {
		return writeProblem(w, err)
	}
	switch answer := answer.(type) {
	case Nothing:
		w.WriteHeader(b.status)
	case raw:
		w.Header().Set("Content-Type", "application/octet-stream")
		if json.Valid(answer) {
			w.Header().Set("Content-Type", "application/json")
		}
		w.Header().Set("Cache-Control", "no-store")
		w.Header().Set("X-Content-Type-Options", "nosniff")
		w.WriteHeader(b.status)
		_, _ = w.Write(answer) // fails only if the client has disconnected
	default:
		opshttp.WriteJSON(w, b.status, answer)
	}
	return b.status
}

func writeProblem(w http.ResponseWriter, err error) (status int) {
	e := wire.CodeOf(err)
	switch {
	case link.AnswerDropped(err):
		e = wire.Refuse(wire.CodeTimeout, e.Text)
	case errors.As(err, new(*wire.Error)):
	case errors.As(err, new(*dispatch.NotSentError)):
		e = &wire.Error{Code: wire.CodeUnavailable, RetryMS: 500, Text: err.Error()}
	default: // a link error: the outcome on the host is unknown
		e = &wire.Error{Code: wire.CodeTimeout, Text: err.Error()}
	}
	p := opshttp.Problem{Status: dispatch.HTTPStatus(e.Code), Code: e.Code.String(), Detail: e.Text}
	if e.RetryMS > 0 {
		w.Header().Set("Retry-After", strconv.Itoa(int(e.RetryMS+999)/1000))
	}
	opshttp.WriteProblem(w, p)
	return p.Status
}

// readRequest decodes a request into q. Unknown fields and parameters are errors, because ignoring them would hide
// mistakes.
func readRequest(r *http.Request, q any) error {
	if !utf8.ValidString(r.URL.Path) {
		return wire.Refuse(wire.CodeBadRequest, "path: not UTF-8")
	}
	if r.Method != http.MethodPost {
		if err := decodeQuery(r.URL.RawQuery, q); err != nil {
			return wire.Refuse(wire.CodeBadRequest, err.Error())
		}
		return nil
	}
	limit := maxBody
	if _, is := q.(*raw); is {
		limit = wire.MaxPayload
	}
	body, err := opshttp.ReadBody(r, limit)
	switch {
	case errors.Is(err, opshttp.ErrBodyTooBig):
		return wire.Refuse(wire.CodeTooBig, fmt.Sprintf("the body has more than %d bytes", limit))
	case err != nil:
		return wire.Refuse(wire.CodeBadRequest, "read body: "+err.Error())
	}
	if all, is := q.(*raw); is {
		*all = body
		return nil
	}
	switch more, err := api.DecodeBody(body, q); {
	case err != nil:
		return wire.Refuse(wire.CodeBadRequest, "body: "+inJSONTerms(err).Error())
	case more:
		return wire.Refuse(wire.CodeBadRequest, "body: unexpected data after the JSON object")
	}
	return nil
}

// maxKey is the maximum length of an Idempotency-Key, in bytes.
const maxKey = 256

// requestID returns the ID of a mutating request: a hash of its Idempotency-Key, or a random ID. The hash includes the
// endpoint and the room, so one key can create a room and then send it a command.
func requestID(r *http.Request, room string) (id wire.Instance, keyed bool, err error) {
	key := r.Header.Get("Idempotency-Key")
	if key == "" {
		rand.Read(id[:])
		return id, false, nil
	}
	if len(key) > maxKey {
		return id, false, wire.Refuse(wire.CodeBadRequest, fmt.Sprintf("Idempotency-Key of %d bytes: want at most %d",
			len(key), maxKey))
	}
	sum := sha256.Sum256([]byte(r.Pattern + " " + room + "\x00" + key))
	copy(id[:], sum[:])
	return id, true, nil
}
