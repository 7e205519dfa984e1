package statesync

import (
	"crypto/ed25519"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

// faceDown hides its face from JSON.
type faceDown struct{ Face int }

func (faceDown) MarshalJSON() ([]byte, error) { return []byte("{}"), nil }

func TestFieldsThatLookPrivate(t *testing.T) {
	type (
		hands   Own[string]
		places  Near[int, place]
		here    Connected
		tree    map[string]tree
		secrets struct{ Deck []int }
		card    struct {
			Face int `json:"-"`
		}
		seat struct {
			Here     here
			Declared here `share:"connected"`
			Token    int  `yaml:"-"`
		}
		view struct {
			secrets
			*place
			Hands    hands
			Places   places `share:"marked"`
			Teams    []hands
			JSON     int `json:"-"`
			Saved    int `json:"-" cbor:"Saved"`
			CBOR     int `cbor:"-"`
			Misspelt int `shared:"-"`
			Flagged  int `sensitive:"true"`
			Key      ed25519.PrivateKey
			Password string
			Seats    map[MemberID]*seat
			Mine     Own[card]
			Pile     []card
			Stock    []*faceDown

			Tagged    hands    `share:"own"`
			Around    places   `share:"near"`
			Public    hands    `share:"all"`
			Open      faceDown `share:"all"`
			Unsaved   int      `json:"-" share:"all"`
			Derived   float64  `json:"-" share:"smooth"`
			Index     Own[int] `json:"-"`
			Kept      card     `share:"-"`
			Dash      int      `json:"-,"` //nolint:staticcheck // the key "-", which does not hide the field
			Private   bool     `json:"private"`
			Due       struct{ time.Time }
			Secretary string
			MySecret  Own[string]
			Tree      tree
			_         hands
		}
	)
	p := &Plan{view: reflect.TypeFor[*view]()}
	check := func(what string, lines []string, want ...string) {
		t.Helper()
		var fields []string
		for _, line := range lines {
			path, _, _ := strings.Cut(line, " ")
			fields = append(fields, strings.TrimPrefix(path, "view."))
		}
		if !slices.Equal(fields, want) {
			t.Errorf("%s: %q\nwant %q", what, fields, want)
		}
	}
	check("refused", strings.Split(fmt.Sprint(checkAudience(p.view)), "\n"),
		"place", "Hands", "Places", "Teams", "JSON", "Saved", "Misspelt", "Flagged", "Seats.Token", "Mine.Face", "Pile.Face", "Stock")
	check("warned", p.Exposed(), "secrets", "CBOR", "Key", "Password")
	var defined []string
	for _, d := range p.Defined() {
		defined = append(defined, d.Field)
	}
	check("defined", defined, "Seats.Here")
}

// A client's type gives nothing away, so it needs no tags.
func TestOnlyHostsRefuseWhatLooksHidden(t *testing.T) {
	if _, err := NewPlan(reflect.TypeFor[*faceDown](), false); err == nil || !strings.Contains(err.Error(), "faceDown.Face is shared whatever") {
		t.Errorf("a host gets %v", err)
	}
	state := &struct{ Face int }{7}
	s, c := NewShadow(planOfValue(t, state), nil), Client{}
	compare(t, s, state)
	take(t, &c, s.Whole())
	var got faceDown
	if err := c.Into(&got, 1); err != nil || got.Face != 7 {
		t.Errorf("a client gets %v, %v", got, err)
	}
}
