// Package access implements bans, maintenance mode, and the marks by which gateways learn of sign-outs.
//
// Every node holds all [Rules] in memory, so they keep applying during a store outage. Room hosts persist them in the
// store, and gateways get them from hosts. Gateways enforce the rules when a player connects or joins. Hosts enforce
// them again, in case the gateway has just started.
package access

import (
	"encoding/json"
	"fmt"
	"math"
	"time"

	"github.com/limpet-games/limpet/wire"
)

// Size limits, in bytes.
const (
	MaxReason  = 200 // a ban's reason; with the expiry prefixed, it fits in an error text
	MaxMessage = 200 // a maintenance message
	MaxBytes   = 2 << 20
)

// Ban blocks a user until a given time. A ban of an address has the address hash as its user.
type Ban struct {
	User   string    `json:"user"`
	Reason string    `json:"reason"`       // shown to the player
	By     string    `json:"by,omitempty"` // name of the token that requested it
	Since  time.Time `json:"since"`
	Until  time.Time `json:"until"`
}

// Text returns the message for the banned player.
func (b *Ban) Text() string {
	text := "banned until " + b.Until.UTC().Format("2006-01-02 15:04 UTC")
	if b.Reason != "" {
		text += ": " + b.Reason
	}
	return text
}

// Refusal returns the error that the player receives at the time now. A gateway uses the code wire.CloseBanned, and a
// room wire.CodeUnauthorized.
func (b *Ban) Refusal(code wire.Code, now time.Time) *wire.Error {
	return &wire.Error{Code: code, RetryMS: milliseconds(b.Until.Sub(now)), Text: b.Text()}
}

// Maintenance blocks new joins until an operator ends it.
type Maintenance struct {
	Kind    string    `json:"kind"`         // room kind; empty for all
	Message string    `json:"message"`      // shown to players
	By      string    `json:"by,omitempty"` // name of the token that requested it
	Since   time.Time `json:"since"`
	Until   time.Time `json:"until,omitzero"` // expected end, as a retry hint; zero if unknown
}

// minRetryAfter is the retry delay sent to players if the end of maintenance is unknown, imminent or overdue.
const minRetryAfter = time.Minute

// Refusal returns the error that a joining player receives.
func (m *Maintenance) Refusal(now time.Time) *wire.Error {
	return &wire.Error{Code: wire.CodeMaintenance, RetryMS: milliseconds(max(m.Until.Sub(now), minRetryAfter)), Text: m.Message}
}

// milliseconds converts d to a frame's retry delay, which holds at most 49 days.
func milliseconds(d time.Duration) uint32 {
	return uint32(min(max(d.Milliseconds(), 1), math.MaxUint32))
}

// rule is one row of the table. Rows are stored verbatim, so fields of later releases are preserved.
type rule struct {
	Ban         *Ban         `json:"ban,omitempty"`
	Maintenance *Maintenance `json:"maintenance,omitempty"`
	Mark        *mark        `json:"mark,omitempty"`
}

// rows maps row names to rows. The names are random, because an encrypted store does not encrypt them.
type rows map[string]json.RawMessage

func checkText(what, text string, most int) error {
	switch {
	case len(text) > most:
		return wire.Refuse(wire.CodeBadRequest, fmt.Sprintf("%s of %d bytes: want at most %d", what, len(text), most))
	case wire.Text(text) != text:
		return wire.Refuse(wire.CodeBadRequest, what+": not UTF-8")
	}
	return nil
}
