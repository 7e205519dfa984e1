package compat

import (
	"encoding/json"
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

func buildWith(name string, obsolete []string, routes ...rooms.Route) *Build {
	return Describe(name, time.Time{}, []rooms.Kind{{Name: "k", New: func() rooms.Handler { return rooms.Base{} }, Routes: routes, Obsolete: obsolete}})
}

func onJoin[T any]() rooms.Route {
	return rooms.OnJoin(func(rooms.Handler, rooms.Room, rooms.Member, T) error { return nil })
}

func onMessage[In, Out any]() rooms.Route {
	return rooms.OnMessage(func(rooms.Handler, rooms.Room, string, In) (out Out, err error) { return out, nil })
}

func onReply[In, Out any]() rooms.Route {
	return rooms.OnReply(func(rooms.Handler, rooms.Room, string, In, Out, error) {})
}

// stored returns a build as another host gets it.
func stored(t *testing.T, b *Build) (read *Build) {
	t.Helper()
	data, err := json.Marshal(b)
	if err == nil {
		err = json.Unmarshal(data, &read)
	}
	if err != nil {
		t.Fatal(err)
	}
	return read
}

// wantLoss checks what a build with the type Reader loses of data from one with the type Author.
func wantLoss[Author, Reader any](t *testing.T, data, want string) {
	t.Helper()
	author, reader := stored(t, buildWith("a", nil, onJoin[Author]())), buildWith("b", nil, onJoin[Reader]())
	p := &Payload{Role: Join, Room: "k/1", Data: []byte(data), Author: author.ID}
	if got := strings.Join(reader.Loses(p, author).Lost, " "); got != want {
		t.Errorf("%s loses %q, want %q", data, got, want)
	}
	if want != "" && reader.ReadsAll(p) {
		t.Errorf("%s would be read without its author's description", data)
	}
}

type (
	one       struct{ A int }
	two       struct{ A, B int }
	in[T any] struct{ X T }

	shell string // an enumeration with one value
	tree  struct {
		A    int
		Kids []tree
	}
)

func (s *shell) UnmarshalText(text []byte) error {
	if *s = shell(text); *s != "conch" {
		return errors.New("unknown shell")
	}
	return nil
}

func TestFieldsAtAnyDepth(t *testing.T) {
	wantLoss[two, one](t, `{"A":1,"B":2}`, "join.B")
	wantLoss[two, one](t, `{"A":1,"B":0}`, "")
	wantLoss[one, two](t, `{"A":1}`, "")
	wantLoss[two, one](t, `{"A":1,"Ignored":2}`, "")
	wantLoss[two, struct{}](t, `{"A":1}`, "join.A")
	wantLoss[struct{}, one](t, `{"B":1}`, "")
	wantLoss[two, struct{ two }](t, `{"a":1,"B":2}`, "")
	wantLoss[two, []byte](t, `{"B":2}`, "")
	wantLoss[two, map[string]any](t, `{"B":2}`, "")
	wantLoss[[]byte, one](t, `{"B":2}`, "join.B")
	wantLoss[[]byte, one](t, `not JSON`, "join")
	wantLoss[in[[]map[int]*two], in[[]map[int]*one]](t, `{"X":[{"1":null},{"2":{"B":1}}]}`, "join.X.B")
	wantLoss[in[[3]int], in[[2]int]](t, `{"X":[1,2,3]}`, "join.X[2:]")
	wantLoss[in[[3]int], in[[2]int]](t, `{"X":[1,2,0]}`, "")
	wantLoss[any, tree](t, `{"Kids":[{"Kids":[{"A":1,"B":1}]}]}`, "join.Kids.Kids.B")
}

func TestZerosThatMeanSomething(t *testing.T) {
	wantLoss[in[*int], one](t, `{"X":0}`, "join.X")
	wantLoss[in[*struct{}], one](t, `{"X":{}}`, "join.X")
	wantLoss[in[[]int], one](t, `{"X":[0]}`, "join.X")
	wantLoss[in[map[string]struct{}], one](t, `{"X":{"key":{}}}`, "join.X")
	wantLoss[in[*int], one](t, `{"X":null}`, "")
	wantLoss[in[two], one](t, `{"X":{"A":0,"B":0}}`, "")
	wantLoss[in[time.Time], one](t, `{"X":"0001-01-01T00:00:00Z"}`, "")
}

func TestChangedTypes(t *testing.T) {
	type quoted struct {
		X int `json:",string"`
	}
	wantLoss[int64, int8](t, `127`, "")
	wantLoss[int64, int8](t, `128`, "join")
	wantLoss[int, uint](t, `-1`, "join")
	wantLoss[float64, int](t, `2`, "")
	wantLoss[float64, int](t, `2.5`, "join")
	wantLoss[float64, float32](t, `0.1`, "")
	wantLoss[float64, float32](t, `0.123456789012`, "join")
	wantLoss[int64, float64](t, `9007199254740993`, "join")
	wantLoss[in[string], in[int]](t, `{"X":""}`, "join.X")
	wantLoss[in[[]int], in[int]](t, `{"X":[1]}`, "join.X")
	wantLoss[in[string], in[[]byte]](t, `{"X":"?"}`, "join.X")
	wantLoss[quoted, in[int]](t, `{"X":"1"}`, "join.X")
	wantLoss[in[int], quoted](t, `{"X":1}`, "join.X")
	wantLoss[map[string]int, map[int]int](t, `{"a":1}`, "join")
	wantLoss[two, one](t, `{"A":"invalid in both"}`, "")
	wantLoss[in[shell], in[shell]](t, `{"X":"conch"}`, "")
	wantLoss[in[shell], in[shell]](t, `{"X":"cowrie"}`, "join")
}

func TestRoles(t *testing.T) {
	type Give two
	type Grant two
	author := stored(t, buildWith("same name", nil, onMessage[Give, two](), onMessage[Grant, two](), onReply[Give, two](), onReply[Grant, two]()))
	ignorer := buildWith("c", nil, onMessage[Give, two](), onReply[Give, one]())
	{
		type Give one
		routes := []rooms.Route{onMessage[Give, one](), onReply[Give, one]()}
		reader := buildWith("same name", nil, routes...)
		for i, c := range []struct {
			reader *Build
			p      Payload
			want   string
		}{
			{reader, Payload{Role: Message, Type: "Give", Author: author.ID}, "message Give.B"},
			{reader, Payload{Role: Message, Type: "Give", Author: reader.ID}, ""},
			{reader, Payload{Role: Message, Type: "Give", Author: Unknown}, "message Give.B"},
			{reader, Payload{Role: Message, Type: "Give", Author: 7}, "message Give.B"},
			{reader, Payload{Role: Message, Type: "Grant", Author: author.ID}, "message Grant"},
			{reader, Payload{Role: Message, Type: "Misspelt", Author: author.ID}, ""},
			{reader, Payload{Role: Sent, Type: "Grant", Author: author.ID}, "message Grant"},
			{reader, Payload{Role: Reply, Type: "Grant", Author: author.ID}, ""},
			{reader, Payload{Role: Reply, Type: "Give", Author: author.ID}, "reply Give.B"},
			{reader, Payload{Role: LookupReply, Type: "Give", Author: author.ID, Into: reflect.TypeFor[one]()}, "reply Give.B"},
			{ignorer, Payload{Role: LookupReply, Type: "Give", Author: author.ID, Into: reflect.TypeFor[one]()}, ""},
			{ignorer, Payload{Role: Reply, Type: "Give", Author: Unknown}, ""},
			{buildWith("d", []string{"message Give.B"}, routes...), Payload{Role: Message, Type: "Give", Author: author.ID}, ""},
		} {
			c.p.Room, c.p.Peer, c.p.Data = "k/1", "k/2", []byte(`{"A":1,"B":2}`)
			described := map[ID]*Build{author.ID: author}[c.p.Author]
			if got := strings.Join(c.reader.Loses(&c.p, described).Lost, " "); got != c.want {
				t.Errorf("case %d loses %q, want %q", i, got, c.want)
			}
		}
	}
}
