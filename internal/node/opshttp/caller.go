package opshttp

import (
	"errors"
	"net/http"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/limpet-games/limpet/internal/base/sys/installation"
)

const maxTitle = 64 // characters

func checkTitle(s string) error {
	if !utf8.ValidString(s) || utf8.RuneCountInString(s) > maxTitle || strings.ContainsFunc(s, unicode.IsControl) {
		return errors.New("want one line of at most 64 characters")
	}
	return nil
}

// Title returns the value of --ops-title, or else the name of the game that serve runs. It may be empty.
func (o *Server) Title() string {
	if here := installation.Current(); here.Served && o.cfg.Title == "" {
		return here.Game
	}
	return o.cfg.Title
}

// Caller returns the name and role of the token of a request. The name is empty if the listener requires no token.
func (o *Server) Caller(r *http.Request) (name string, role Role) {
	if o.tokens == nil {
		return "", RoleDestroy
	}
	if who, ok := o.tokens.find(r); ok {
		return who.Name, who.Role
	}
	return "", RoleNone
}

// Denied returns the patterns of the admin routes that a role cannot use, each with the name of the role that it needs.
func (o *Server) Denied(role Role) map[string]string {
	denied := map[string]string{}
	for pattern, need := range o.roles {
		if need != RoleNone && need != RoleBackend && !o.permits(role, pattern, need) {
			denied[pattern] = need.String()
		}
	}
	return denied
}
