// Package redact removes secrets from the errors of HTTP clients, so that they can be logged.
package redact

import "regexp"

// quoted matches what the verb %q prints.
var quoted = regexp.MustCompile(`"(?:[^"\\]|\\.)*"`)

// Quoted returns an error that wraps err, and whose text omits all quoted strings. That is how net/url and net/http
// print URLs, their parts, and the bytes of malformed responses, which may echo the request.
func Quoted(err error) error { return &redacted{err} }

type redacted struct{ err error }

// Error implements error.
func (e *redacted) Error() string { return quoted.ReplaceAllLiteralString(e.err.Error(), `"..."`) }

// Unwrap returns the original error.
func (e *redacted) Unwrap() error { return e.err }
