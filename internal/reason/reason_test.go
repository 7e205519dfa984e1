package reason

import (
	"fmt"
	"testing"

	"github.com/limpet-games/limpet/wire"
	"github.com/limpet-games/limpet/wire/peer"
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
	if len(released) != len(releasedForms) {
		t.Errorf("the test has %d of %d forms", len(released), len(releasedForms))
	}
	for _, r := range released {
		err := fmt.Errorf("wrapped: %w", RefuseFor(r.code, r.subject))
		if sent := wire.CodeOf(err).Error(); sent != r.text || Of(err) != r.code {
			t.Errorf("%s is sent as %q with the code %q; 0.10.0 expects %q", r.code, sent, Of(err), r.text)
		}
		if got := Infer(r.text); got != r.code {
			t.Errorf("Infer(%q) = %q, want %q", r.text, got, r.code)
		}
		ofGame := wire.Refuse(wire.CodeRefused, wire.CodeOf(err).Text)
		if got := Infer(ofGame.Error()); got != None {
			t.Errorf("a game's refusal %q has the code %q", ofGame, got)
		}
	}
	if got := Infer("bad_request: a gateway does not change secrets: ask a room host"); got != AskAHost {
		t.Errorf("the wording of 0.8.0 has the code %q", got)
	}
}

func TestErrorsOfTheFirstRelease(t *testing.T) {
	err := wire.Refuse(wire.CodeBadRequest, `no host "gw"`)
	if !RestartsOnlyHosts(err, "gw") || RestartsOnlyHosts(err, "g") || RestartsOnlyHosts(nil, "gw") {
		t.Error("RestartsOnlyHosts does not match exactly the named node")
	}
	if !LacksDescribe(`gatewayd: unexpected argument "describe"`) || LacksDescribe("panic: describe") {
		t.Error("LacksDescribe does not match exactly the missing command")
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
		{"from 0.10.0", confirm, nil, ConfirmResume, false},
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

func TestReleasedTexts(t *testing.T) {
	for current, released := range map[string][]string{
		TextAddressConnections: {"too many connections from this address"},
		TextAddressHandshakes:  {"too many handshakes from this address"},
		TextNotAccepting:       {"gateway is not accepting connections", "takes no connections now"},
		TextShortOfResources:   {"short of memory or file descriptors", "short of memory or descriptors"},
		TextGatewayRooms:       {"gateway has reached its room limit", "has as many rooms as it may"},
		TextJoinsInFlight:      {"too many joins in flight", "too many joins at once"},
		TextJoinRate:           {"too many players are joining", "many players come at once"},
		TextRoomsStarting:      {"too many rooms are starting on this host", "starts as many rooms as it may"},
		TextServerFull:         {"the server is full"},
		TextHostQueueFull:      {"the queue to the room's host is full"},
		TextHostFull:           {"host is full"},
		TextHostsFull:          {"the hosts are full"},
		LogRoomDoesNotLoad:     {"room does not load"},
		LogRoomFailed:          {"room failed"},
		LogHandshakeRejected:   {"handshake rejected", "handshake refused"},
		LogHostLost:            {"host lost: looking up its rooms", "host lost: finding its rooms again"},
		LogMigrationFailed:     {"migration failed: room continues here", "room not moved: it goes on here"},
		LogMigrationNotLoaded:  {"failed to load migrating room"},
		LogAdoptionFailed:      {"failed to adopt a room of the previous process", "room does not go on from shared memory: it is taken from the store", "can't take up a room of the previous process"},
		LogAdopted:             {"adopted the rooms of the previous process", "took up the rooms of the previous process"},
		LogLeaseExpired:        {"lease expired: rooms pause until their claims are revalidated", "lease has ended, holding all rooms until claims are checked"},
		LogRoomUnreachable:     {"room unreachable: sending its members to other gateways", "room can't be reached: its members are sent elsewhere"},
		LogInboundLinkRejected: {"inbound link rejected", "link refused"},
		LogOutboundLinkFailed:  {"outbound link handshake failed", "link not made"},
		TextPeerClosed:         {"the peer closed the connection"},
	} {
		for _, text := range released {
			if got := Reword(text); got != current {
				t.Errorf("Reword(%q) = %q, want %q", text, got, current)
			}
		}
	}
	if TextInputFailed != "the room rejected the input" || TextRequestFailed != "the room rejected the request" {
		t.Error("the bots of 0.10.0 no longer recognize the errors of handlers")
	}
}
