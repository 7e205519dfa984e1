package reason

import (
	"fmt"
	"testing"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// The literals in these tests are what releases send and expect. Do not update them after a rewording.

func TestReleasedErrors(t *testing.T) {
	released := []struct {
		code          Code
		subject, text string
	}{
		{"no_such_call", "0x1a", "bad_request: no call of kind 0x1a here"},
		{"no_such_command", "samples", "bad_request: unknown request samples"},
		{"answer_dropped", "", "busy: the answer does not fit the link"},
		{"not_a_host", "restart", "bad_request: restart: this node is no room host"},
		{"ask_a_host", "", "bad_request: gateways cannot rotate secrets: send the request to a room host"},
		{"unknown_field", `"undo"`, `bad_request: request: json: unknown field "undo"`},
		{"not_banned", `"unknown request *"`, `bad_request: "unknown request *" is not banned`},
		{"notice_key_used", "", "bad_request: the key was used for another notice"},
		{"no_state", "", "bad_request: rooms of this kind have no state"},
		{"confirm_resume", "", "busy: another client has resumed the membership"},
		{"same_client", "", "replaced: another connection of the same client holds the membership"},
		{"room_closed", "", "no_room: the room has closed"},
	}
	if len(released) != len(forms) {
		t.Errorf("the test has %d of %d forms", len(released), len(forms))
	}
	for _, r := range released {
		err := fmt.Errorf("wrapped: %w", RefuseFor(r.code, r.subject))
		if sent := wire.CodeOf(err).Error(); sent != r.text || Of(err) != r.code {
			t.Errorf("%s is sent as %q with the code %q; 0.10.0 expects %q", r.code, sent, Of(err), r.text)
		}
	}
}

func TestCodesFromHostToGateway(t *testing.T) {
	confirm := wire.Refuse(wire.CodeBusy, peer.ConfirmResume)
	for _, c := range []struct {
		name    string
		e       *wire.Error
		trailer []byte
		want    Code
		invalid bool
	}{
		{"the text alone does not count", confirm, nil, None, false},
		{"reworded", wire.Refuse(wire.CodeBusy, "other words"), ConfirmResume.Append(nil), ConfirmResume, false},
		{"transfer", wire.Refuse(wire.CodeKicked, ""), peer.Led{Room: "confirm_resume/a"}.Append(nil), None, false},
		{"truncated", confirm, []byte{9, 'c'}, None, true},
	} {
		body := append(peer.AppendRefused(nil, peer.Who{Member: 7}, c.e), c.trailer...)
		if got, err := OfRefused(body, c.e); got != c.want || (err != nil) != c.invalid {
			t.Errorf("%s: got %q, %v; want %q", c.name, got, err, c.want)
		}
		left := append(peer.AppendLeft(nil, peer.Who{Member: 7}, c.e.Code, c.e.Text), c.trailer...)
		if got, err := OfLeft(left, c.e.Code, c.e.Text); got != c.want || (err != nil) != c.invalid {
			t.Errorf("%s, left: got %q, %v; want %q", c.name, got, err, c.want)
		}
		if _, led := peer.DecodeLed(peer.KindRefused, body); led != (c.e.Code == wire.CodeKicked) {
			t.Errorf("%s: read as a transfer: %t", c.name, led)
		}
	}
}
