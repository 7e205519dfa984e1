package actor

import (
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// cutName ends within a crab.
const cutName = "Capit\u00e3o Zo\u00eb \xf0\x9f"

// TestCutTextLoads saves text that was cut within a character, wherever a game
// or a gateway can put some.
func TestCutTextLoads(t *testing.T) {
	for name, durability := range map[string]rooms.Durability{"checkpoints": rooms.Checkpoint(time.Second), "journal": rooms.Journal()} {
		t.Run(name, func(t *testing.T) {
			s := &script{}
			s.book.Text, s.book.Map = cutName, map[string]int{cutName: 1, "\xff": 2, "\xfe": 3}
			st := open(t, s, func(c *Config) { c.Kind.Durability = durability })
			a := peer.Attach{Handle: 1, Member: 1, Generation: 1, Why: peer.WhyJoin, User: cutName, Claims: []byte(cutName)}
			st.Attach(st.now, st.a, a)
			st.joins(st.a, 2)
			st.API().Kick(st.API().Member(2), strings.Repeat("x", wire.MaxReasonLen-2)+"\U0001f980")
			st.API().SetTimer(cutName, time.Hour)
			st.API().SetLabels(map[string]string{"map": cutName, "\xff": "x"})
			baggage, err := st.Pack(st.now)
			if err != nil {
				t.Fatal(err)
			}
			for how, baggage := range map[string][]byte{"restored": nil, "moved": baggage} {
				s := &script{}
				next := st.again(st.saves(), s, func(c *Config) { c.MigrationState = baggage })
				if s.book.Text != cutName || len(s.book.Map) != 3 || s.book.Map["\xfe"] != 3 {
					t.Errorf("%s: the state is %+v", how, s.book)
				}
				if u := next.members.Get(1).User(); u != cutName {
					t.Errorf("%s: the user is %q", how, u)
				}
				if next.timers.Pending()[0].Name != cutName {
					t.Errorf("%s: the timer is %q", how, next.timers.Pending()[0].Name)
				}
				if text := next.contents().Kicked[0].Text; len(text) != wire.MaxReasonLen-2 || !utf8.ValidString(text) {
					t.Errorf("%s: the reason is %q", how, text)
				}
				for k, v := range next.Listing().Labels {
					if !utf8.ValidString(k + v) {
						t.Errorf("%s: label %q is %q, and others are to read it", how, k, v)
					}
				}
			}
		})
	}
}

// TestStoredLabelsThatAreNoText loads what the first release has stored.
func TestStoredLabelsThatAreNoText(t *testing.T) {
	st := open(t, &script{}, nil)
	st.seating.InitLabels(map[string]string{"map": cutName})
	next := st.again(st.saves(), &script{}, nil)
	if l := next.Listing().Labels["map"]; l != wire.Text(cutName) {
		t.Errorf("the label is %q", l)
	}
}

func TestLabelsAreCutToTheirLimits(t *testing.T) {
	var said strings.Builder
	st := open(t, &script{}, func(c *Config) { c.Log, c.Labels = logTo(&said), map[string]string{wire.PoolLabel: "ranked"} })
	fits := strings.Repeat("A", wire.MaxLabelBytes-1)
	labels := map[string]string{fits + "é": fits + "é"}
	for i := range wire.MaxLabels {
		labels[strings.Repeat("b", i+1)] = "x"
	}
	st.API().SetLabels(labels)
	st.API().SetLabels(labels)
	got := st.again(st.saves(), &script{}, nil).API().Labels()
	if len(got) != wire.MaxLabels || got[fits] != fits || got["b"] != "x" || got[wire.PoolLabel] != "ranked" {
		t.Errorf("the labels are %q", got)
	}
	if strings.Count(said.String(), "labels were cut") != 1 {
		t.Errorf("want one warning:\n%s", &said)
	}
}
