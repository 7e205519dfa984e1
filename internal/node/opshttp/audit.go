package opshttp

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/wire"
)

const (
	// MaxRequest is the maximum size of an admin request's body, in bytes.
	MaxRequest = 64 << 10
	maxLogged  = 512 // bytes of a request shown in the audit log
	maxRoutine = 600 // backend commands and reads logged per minute

	// DataRoutes starts the paths whose requests may hold a room's state. They may have up to MaxDataRequest bytes, and
	// the audit log has what AuditAbout records in place of the body.
	DataRoutes = "/v1/data/"
	// MaxDataRequest allows for an edit with twice api.MaxStateBytes, and the rest.
	MaxDataRequest = 129 << 20
)

// RequestLimit returns the maximum size of an admin request's body.
func RequestLimit(r *http.Request) int {
	if strings.HasPrefix(r.URL.Path, DataRoutes) {
		return MaxDataRequest
	}
	return MaxRequest
}

// audited serves an operator's request, and logs the token's name, the request and the status. It rejects bodies larger
// than RequestLimit.
func (o *Server) audited(w http.ResponseWriter, r *http.Request, who Token, next http.Handler) {
	if strings.HasPrefix(r.URL.Path, DataRoutes) && r.ContentLength <= MaxDataRequest { // the route reads the body, if it can take it
		a := serveAudited(w, r, who, next)
		a.describe(o.log.Info(), r).Str("about", a.about).Msg("operator")
		return
	}
	body, err := ReadBody(r, RequestLimit(r))
	if err != nil {
		o.reject(w, r, "body", http.StatusRequestEntityTooLarge, "request body is too large or truncated")
		return
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	a := serveAudited(w, r, who, next)
	level := zerolog.InfoLevel
	if a.renewal {
		level = zerolog.DebugLevel
	}
	a.describe(o.log.WithLevel(level), r).Str("body", Logged(body)).Msg("operator")
}

// auditedBackend serves a backend's request and logs it without the body, which can hold player data and the game's
// secrets.
func (o *Server) auditedBackend(w http.ResponseWriter, r *http.Request, who Token, next http.Handler) {
	a := serveAudited(w, r, who, next)
	log := o.routine
	if a.about != "" || r.Method == http.MethodDelete {
		log = o.log
	}
	line := a.describe(log.Info(), r)
	if a.about != "" {
		line = line.Str("about", a.about)
	}
	line.Msg("backend")
}

// audit is the audit log entry of one request.
type audit struct {
	who    Token
	about  string
	status int
	took   time.Duration

	renewal bool
}

type auditKey struct{}

func serveAudited(w http.ResponseWriter, r *http.Request, who Token, next http.Handler) *audit {
	began, a := time.Now(), &audit{who: who}
	answer := &statusWriter{ResponseWriter: w, status: http.StatusOK}
	next.ServeHTTP(answer, r.WithContext(context.WithValue(r.Context(), auditKey{}, a)))
	a.status, a.took = answer.status, time.Since(began)
	return a
}

func (a *audit) describe(line *zerolog.Event, r *http.Request) *zerolog.Event {
	return line.Str("audit", r.Method+" "+Logged([]byte(r.URL.Path))).Str("by", a.who.Name).Stringer("role", a.who.Role).
		Stringer("from", remoteOf(r)).Str("query", Logged([]byte(r.URL.RawQuery))).Int("status", a.status).Dur("took_ms", a.took)
}

// AuditAbout records the room, user or text that a backend request concerns, and exempts the request from log sampling.
// Only the handler's goroutine may call it.
func AuditAbout(ctx context.Context, about string) {
	if a, ok := ctx.Value(auditKey{}).(*audit); ok {
		a.about = wire.Clip(about, maxLogged)
	}
}

// AuditAsRenewal says that an operator's request only repeats one that has been logged, so that it is logged at debug level.
// Only the handler's goroutine may call it.
func AuditAsRenewal(ctx context.Context) {
	if a, ok := ctx.Value(auditKey{}).(*audit); ok {
		a.renewal = true
	}
}

// PartOfRequest returns the context for one of a request's concurrent calls. It has the same operator, and AuditAbout has no
// effect on the request's line in the log.
func PartOfRequest(ctx context.Context) context.Context {
	if a, ok := ctx.Value(auditKey{}).(*audit); ok {
		return context.WithValue(ctx, auditKey{}, &audit{who: a.who})
	}
	return ctx
}

// OperatorOf returns the name of the token that authenticated the request of ctx, or "" for an operator's read-only
// request.
func OperatorOf(ctx context.Context) string {
	if a, ok := ctx.Value(auditKey{}).(*audit); ok {
		return a.who.Name
	}
	return ""
}

// Logged truncates p to the length shown in the audit log.
func Logged(p []byte) string { return wire.Clip(string(p), maxLogged) }

// statusWriter records the response status.
type statusWriter struct {
	http.ResponseWriter
	status int
}

// WriteHeader implements http.ResponseWriter.
func (w *statusWriter) WriteHeader(status int) {
	w.status = status
	w.ResponseWriter.WriteHeader(status)
}

// Unwrap supports http.ResponseController.
func (w *statusWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// short truncates the path of a rejected request for the log.
func short(path string) string { return wire.Clip(path, 40) }
