package routes

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
)

// Route is a handler and its http.ServeMux pattern.
type Route struct {
	Pattern string
	Handler http.Handler
}

// reserved lists the paths that gateways do not forward. One that ends in a slash includes all below it.
var reserved = []string{"/healthz", "/readyz", "/client/", "/dev/", "/playground/", "/limpet/", "/.well-known/acme-challenge/"}

// reservedBy returns the entry of reserved that covers a path, or "".
func reservedBy(path string) string {
	for _, r := range reserved {
		if path == r || strings.HasSuffix(r, "/") && strings.HasPrefix(path, r) {
			return r
		}
	}
	return ""
}

// Check returns an error for the first route that is invalid, conflicts with another, or has a reserved path.
func Check(all []Route) error {
	if _, err := newMux(all); err != nil {
		return err
	}
	for _, r := range all {
		path := r.Pattern[strings.IndexByte(r.Pattern, '/'):]
		if plain, err := url.PathUnescape(path); err == nil {
			path = plain
		}
		if own := reservedBy(path); own != "" {
			return fmt.Errorf("pattern %q: %s is reserved by the gateway; choose another path", r.Pattern, own)
		}
	}
	return nil
}

// registeredAt matches the position in a ServeMux's panics, which would name this file.
var registeredAt = regexp.MustCompile(` \(registered at .*?:\d+\)`)

func newMux(all []Route) (mux *http.ServeMux, err error) {
	defer func() {
		if v := recover(); v != nil {
			err = errors.New(strings.ReplaceAll(registeredAt.ReplaceAllString(fmt.Sprint(v), ""), "\n", " "))
		}
	}()
	mux = http.NewServeMux()
	for _, r := range all {
		mux.Handle(r.Pattern, r.Handler)
	}
	return mux, nil
}
