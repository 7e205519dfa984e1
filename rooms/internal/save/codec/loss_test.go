package codec

import (
	"math/big"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fxamacker/cbor/v2"
)

// ownCoding reads only a part of what it is given.
type ownCoding struct{}

func (ownCoding) MarshalCBOR() ([]byte, error) { return []byte{isMap}, nil }
func (*ownCoding) UnmarshalCBOR([]byte) error  { return nil }

func TestLosses(t *testing.T) {
	type (
		Gold  struct{ Gold int }
		Coins struct{ Coins int }
		tree  struct {
			Gold int
			Next *tree
		}
		bare  struct{ Next *bare }
		empty struct{ Kept int }
		zeros struct {
			I   int
			F   float64
			B   bool
			S   string
			T   time.Time
			P   *Gold
			M   map[string]int
			L   []int
			A   [2]Gold
			ID  [16]byte
			N   big.Int
			IP  netip.Addr
			Any any
		}
	)
	for name, tt := range map[string]struct {
		old, next any
		lost      string
	}{
		"renamed":      {&Gold{1}, &Coins{}, "State.Gold"},
		"negative":     {&Gold{-1}, &Coins{}, "State.Gold"},
		"nested":       {&Gold{1}, &struct{ Purse Gold }{}, "State.Gold"},
		"moved out":    {&struct{ Purse Gold }{Gold{1}}, &Gold{}, "State.Purse"},
		"embedded":     {&Gold{1}, &struct{ Coins }{}, "State.Gold"},
		"promoted":     {&Coins{1}, &struct{ *Gold }{}, "State.Coins"},
		"unexported":   {&Gold{1}, &struct{ Kept, gold int }{gold: 1}, "State.Gold"},
		"a function":   {&Gold{1}, &struct{ Gold func() }{}, "State.Gold"},
		"other case":   {&Gold{1}, &struct{ GOLD int }{}, ""},
		"two cases":    {&struct{ ID, Id, IDs int }{1, 2, 0}, &struct{ Id int }{}, "State.ID"},
		"in a map":     {&map[int]Gold{1: {}, 2: {1}}, new(map[int]Coins), "State.Gold"},
		"in a key":     {&map[Gold]int{{1}: 0}, new(map[Coins]int), "State.Gold"},
		"in a slice":   {&struct{ L []*Gold }{[]*Gold{nil, {1}}}, &struct{ L []*Coins }{}, "State.L.Gold"},
		"recursive":    {&tree{0, &tree{1, &tree{1, &tree{1, nil}}}}, &bare{}, "State.Next.Gold"},
		"array":        {&struct{ A [3]int }{[3]int{0, 0, 1}}, &struct{ A [2]int }{}, "State.A[2:]"},
		"array's rest": {&[3]int{1, 1, 0}, new([2]int), ""},
		"bytes":        {&[3]byte{0, 0, 1}, new([2]byte), "State[2:]"},
		"bytes' rest":  {&[3]byte{1, 1, 0}, new([2]byte), ""},
		"set":          {&struct{ S map[string]struct{} }{map[string]struct{}{"a": {}}}, &empty{}, "State.S"},
		"map's keys":   {&map[string]int{"Kept": 1, "ann": 1}, &empty{}, "State.ann"},
		"zeros":        {&struct{ Z, Y zeros }{Y: zeros{M: map[string]int{}, L: []int{}}}, &empty{}, ""},
		"own coding":   {&struct{ G Gold }{Gold{1}}, &struct{ G ownCoding }{}, ""},
		"not zeros": {
			&zeros{F: 0.5, B: true, S: "a", T: time.Unix(0, 0), A: [2]Gold{1: {1}}, ID: [16]byte{15: 1}, N: *big.NewInt(1)},
			&empty{}, "State.A State.B State.F State.N State.S State.T State.ID",
		},
		"retagged": {&Gold{1}, &struct {
			Gold int `json:"g"`
		}{}, "State.Gold"},
		"excluded": {&Gold{1}, &struct {
			Gold int `cbor:"-"`
		}{}, "State.Gold"},
		"old name in a tag": {&Gold{1}, &struct {
			Coins int `cbor:"Gold"`
		}{}, ""},
		"numbered": {&struct {
			Gold int `cbor:"7,keyasint"`
		}{1}, &Gold{}, "State.7"},
		"dynamic type": {&struct{ Pet any }{Gold{1}}, &struct{ Pet any }{Coins{}},
			"State.Pet.(github.com/limpet-games/limpet/rooms/internal/save/codec.Gold)"},
	} {
		b, marks, err := FormOf(tt.old).Append(nil, tt.old)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		var lost []string
		err = FormOf(tt.next).Restore(b, &marks, tt.next, func(path string) { lost = append(lost, path) })
		if got := strings.Join(slices.Compact(lost), " "); err != nil || got != tt.lost {
			t.Errorf("%s: lost %q, %v; want %q", name, got, err, tt.lost)
		}
	}
}

func BenchmarkRead(b *testing.B) {
	type player struct {
		Name  string
		X, Y  float64
		Gold  int
		Items []int
	}
	state := struct{ Players []player }{slices.Repeat([]player{{"ann", 1.5, 2.5, 100, []int{1, 2}}}, 100)}
	form := FormOf(&state)
	data, marks, err := form.Append(nil, &state)
	for err == nil && b.Loop() {
		err = form.Read(data, &marks, &state)
	}
	if err != nil {
		b.Fatal(err)
	}
}

func TestRoundingIsALoss(t *testing.T) {
	type narrow struct{ N float32 }
	for saved, want := range map[any]bool{3_000_000_001: true, -3_000_000_001: true, 0.1: true, 1 << 30: false, -5: false, 1512.5: false} {
		data, err := cbor.Marshal(map[string]any{"N": saved})
		if err != nil {
			t.Fatal(err)
		}
		var lost []string
		d := decoder{b: data, lost: func(path string) { lost = append(lost, path) }}
		err = d.value(reflect.ValueOf(new(narrow)).Elem(), nodeOf(reflect.TypeFor[narrow]()))
		if err != nil || slices.Contains(lost, "State.N") != want {
			t.Errorf("%v: lost %q, error %v", saved, lost, err)
		}
	}
}
