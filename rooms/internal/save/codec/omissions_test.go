package codec

import (
	"math/rand/v2"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"
)

type (
	purse struct {
		Name string
		gold int
	}
	bag      map[string]int
	numbered struct{ ID int }
	left     struct{ numbered }
	right    struct{ numbered }
	deadline struct {
		time.Time
		Turn int
	}
	ownDeadline struct {
		time.Time
		turn byte
	}
)

func (d ownDeadline) MarshalBinary() ([]byte, error) { return []byte{d.turn}, nil }

func TestOmissions(t *testing.T) {
	for name, tt := range map[string]struct {
		state any
		want  string
	}{
		"at any depth":    {&struct{ Rows map[string][]*purse }{}, "State.Rows.gold"},
		"in a key":        {&struct{ Rows map[purse]bool }{}, "State.Rows.gold"},
		"embedded":        {&struct{ *purse }{&purse{gold: 1}}, "State.purse.gold"},
		"embedded map":    {&struct{ bag }{}, "State.bag"},
		"in an interface": {&struct{ Pets []any }{[]any{map[string]*purse{}, &purse{}}}, "State.(codec.purse).gold"},
		"of a library":    {&struct{ Dice *rand.Rand }{}, "State.Dice.src"},
		"code": {&struct {
			C map[string]func()
			D chan int
		}{}, "State.C State.D"},
		"same name": {&struct {
			A int `cbor:"x"`
			B int `cbor:"x"`
		}{}, "State.A State.B"},
		"shadowed": {&struct {
			numbered
			ID string
		}{}, "State.numbered.ID"},
		"embedded twice": {&struct {
			left
			right
		}{}, "State.left.numbered State.right.numbered"},
		"promoted marshaler": {&struct{ Due deadline }{}, "State.Due.Turn"},
		"bad number": {&struct {
			A int `cbor:"a,keyasint"`
		}{}, "State"},
		"not for JSON": {&struct {
			numbered
			ID    string `json:"-"`
			Purse purse  `json:"-"`
			Pet   any    `json:"-"`
			Row   struct {
				_    struct{} `cbor:",toarray"`
				Seen bool     `json:"-"`
			}
		}{}, "State.ID State.Pet State.Row.Seen State.Purse.gold"},
		"nothing is lost": {&struct {
			_     struct{} `cbor:",toarray"`
			cache []int    `cbor:"-"`
			Purse purse    `cbor:"-"`
			Do    func()   `cbor:"-"`
			mu    sync.Mutex
			sync.RWMutex
			At   time.Time
			Own  ownDeadline
			Day  struct{ time.Time }
			Dice *rand.PCG
		}{}, ""},
	} {
		var paths []string
		for _, o := range FormOf(tt.state).Omissions(func(reflect.Type) string { return "" }) {
			paths = append(paths, o.Path)
		}
		if got := strings.Join(paths, " "); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

func TestFieldThatJSONOmitsIsSaved(t *testing.T) {
	type table struct {
		Deck []int `json:"-"`
	}
	saved, loaded := &table{[]int{3, 1}}, new(table)
	b, marks, err := FormOf(saved).Append(nil, saved)
	if err == nil {
		err = FormOf(loaded).Read(b, &marks, loaded)
	}
	if err != nil || !reflect.DeepEqual(loaded, saved) {
		t.Errorf("got %v, error %v", loaded, err)
	}
}
