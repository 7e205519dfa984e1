package sim

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

func (s *script) serveCodes() {
	coded := venueKind("party", rooms.Clients)
	coded.Codes = true
	s.serve(coded, venueKind("lobby", rooms.Clients))
}

func (s *script) createParty() (code string) {
	room, err := s.dialAs("ann", client.Config{}).Create(s.t.Context(), "party", "", []byte("{}"), nil)
	s.must(err)
	return room.Name()
}

// TestScriptedRoomCodes has each creator get a code, with which a friend comes in, before and after a crash.
func TestScriptedRoomCodes(t *testing.T) {
	runScript(t, 2, func(s *script) {
		s.serveCodes()
		var byBackend, repeated struct{ Name string }
		for _, made := range []any{&byBackend, &repeated} {
			s.must(json.Unmarshal([]byte(s.retry(s.r, http.MethodPost, "/api/v1/rooms", "party-1", `{"kind":"party"}`).body), made))
		}
		if byBackend != repeated {
			t.Errorf("one request has created %s and %s", byBackend, repeated)
		}
		codes := []string{s.createParty(), byBackend.Name, s.ushered("ann", "party")}
		for round := range 2 {
			friend := s.dialAs(fmt.Sprint("friend-", round), client.Config{})
			for _, code := range codes {
				if parsed, _ := rooms.ParseCode(code); parsed != code {
					s.t.Fatalf("the rooms are called %q", codes)
				}
				typed := strings.ToLower(strings.ReplaceAll(code, "-", " "))
				for _, mode := range []wire.Mode{wire.ModeJoinOrCreate, wire.ModeSpectate} {
					room, err := friend.Join(s.t.Context(), mode, "party", typed, nil)
					if s.must(err); room.Name() != code {
						t.Errorf("%q leads to %s", typed, room.Name())
					}
					s.must(room.Leave(s.t.Context()))
				}
				s.request(http.MethodGet, roomPath("party/"+strings.ToLower(code)), "")
			}
			s.replace(s.hostOf("party/" + codes[0]))
			time.Sleep(10 * time.Second)
		}
		if _, err := s.dialAs("bob", client.Config{}).Join(s.t.Context(), wire.ModeJoinOrCreate, "lobby", "my room", nil); !hasCode(err, wire.CodeBadRequest) {
			t.Errorf("a name with a space, in a kind without codes: %v", err)
		}
	})
}

// TestScriptedWrongRoomCodes tries wrong codes by each way in. Only the player who has done so must wait.
func TestScriptedWrongRoomCodes(t *testing.T) {
	runScript(t, 1, func(s *script) {
		s.serveCodes()
		code := s.createParty()
		s.gateways = s.gateways[:1] // each counts for itself
		eve, modes := s.dialAs("eve", client.Config{}), []wire.Mode{wire.ModeJoinOrCreate, wire.ModeJoin, wire.ModeSpectate}
		want := func(c *caller, mode wire.Mode, name string, refusal wire.Code) {
			s.t.Helper()
			if _, err := c.Join(s.t.Context(), mode, "party", name, nil); !hasCode(err, refusal) {
				s.t.Fatalf("a join of %q with mode %v: %v, want %v", name, mode, err, refusal)
			}
		}
		for _, name := range []string{code, "2222-2222"} { // these would tell which exist
			want(eve, wire.ModeCreate, name, wire.CodeUnauthorized)
			if _, err := eve.Create(s.t.Context(), "party", name, []byte("{}"), nil); !hasCode(err, wire.CodeUnauthorized) {
				t.Errorf("creating %s: %v", name, err)
			}
		}
		want(eve, wire.ModeJoinOrCreate, "2222 222", wire.CodeNoRoom) // which is no code, and so no guess
		for i := range 10 {
			want(eve, modes[i%len(modes)], "2222 2222", wire.CodeNoRoom)
		}
		eve = s.dialAs("eve", client.Config{})
		for _, mode := range modes {
			want(eve, mode, code, wire.CodeRateLimited)
		}
		neighbor := s.dialAs("bob", client.Config{})
		for range 15 {
			if !neighbor.enters(wire.ModeJoinOrCreate, "party", code, "") {
				t.Fatal("bob waits for what eve has done, or for right codes")
			}
		}
		time.Sleep(10 * time.Second)
		if !eve.enters(wire.ModeSpectate, "party", code, "") {
			t.Error("eve waits for more than 10 s")
		}
		want(eve, wire.ModeJoin, "2222-2222", wire.CodeNoRoom)
		want(eve, wire.ModeJoin, code, wire.CodeRateLimited)
	})
}
