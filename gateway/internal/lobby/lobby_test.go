package lobby

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/wire"
)

// fixture is a lobby in virtual time, and its directory.
type fixture struct {
	*Lobby
	closed bool

	dirMu   sync.Mutex
	listing directory.Listing
	err     error
	queries int
}

type listFunc func() (directory.Listing, error)

func (f listFunc) List(context.Context, directory.Query) (directory.Listing, error) { return f() }

func run(t *testing.T, test func(*testing.T, *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{}
		f.Lobby = New(Config{
			Directory: listFunc(func() (directory.Listing, error) {
				f.dirMu.Lock()
				defer f.dirMu.Unlock()
				f.queries++
				return f.listing, f.err
			}),
			Go: func(run func(context.Context)) bool {
				if !f.closed {
					go run(t.Context())
				}
				return !f.closed
			},
			Watches:   prometheus.NewGauge(prometheus.GaugeOpts{Name: "watches"}),
			PagesSent: prometheus.NewCounter(prometheus.CounterOpts{Name: "pages"}),
		})
		test(t, f)
	})
}

// next sets the directory's response, lets one refresh pass, and returns the number of queries so far.
func (f *fixture) next(l directory.Listing, err error) int {
	f.dirMu.Lock()
	f.listing, f.err = l, err
	f.dirMu.Unlock()
	time.Sleep(refreshInterval)
	synctest.Wait()
	f.dirMu.Lock()
	defer f.dirMu.Unlock()
	return f.queries
}

// watch starts a watch for a new client.
func (f *fixture) watch(t *testing.T) client {
	t.Helper()
	c := make(client, 16)
	if e := f.Watch(c, 7, directory.Query{Kind: "chat"}); e != nil {
		t.Fatal(e)
	}
	return c
}

// client records what it receives, as text.
type client chan string

func (c client) SendPage(p wire.Page) {
	var rooms []Room
	err := json.Unmarshal(p.JSON, &rooms)
	text := fmt.Sprintf("%d update=%t", p.Ref, p.Update)
	if err != nil || rooms == nil {
		text += " not an array"
	}
	for _, r := range rooms {
		text += fmt.Sprintf(" %s:%d", r.Room.Name(), r.Members)
		if r.Gone {
			text += ":gone"
		}
	}
	c <- text
}

func (c client) RejectList(ref uint32, e *wire.Error) { c <- fmt.Sprintf("%d %s", ref, e.Text) }

func (c client) received(t *testing.T, want ...string) {
	t.Helper()
	synctest.Wait()
	var got []string
	for len(c) > 0 {
		got = append(got, <-c)
	}
	if !slices.Equal(got, want) {
		t.Errorf("received %q, want %q", got, want)
	}
}

func listing(rooms ...directory.OpenRoom) directory.Listing { return directory.Listing{Rooms: rooms} }

func open(name string, members int) directory.OpenRoom {
	return directory.OpenRoom{Room: wire.Room("chat", name), Members: members}
}

func TestWatchersShareAQueryAndReceiveChanges(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		f.next(listing(open("a", 1), open("b", 1)), nil)
		first, second := f.watch(t), f.watch(t)
		first.received(t, "7 update=false a:1 b:1")
		second.received(t, "7 update=false a:1 b:1")

		l := listing(open("b", 2), open("c", 0))
		if queries := f.next(l, nil); queries != 2 {
			t.Errorf("%d queries, want 2", queries)
		}
		first.received(t, "7 update=true b:2 c:0 a:0:gone")
		second.received(t, "7 update=true b:2 c:0 a:0:gone")
		f.next(l, nil)
		first.received(t)

		f.Quit(first, 7)
		l.Answered++
		f.next(l, nil)
		first.received(t)
		second.received(t, "7 update=true")

		f.QuitAll(second)
		f.next(l, nil)
		if n := testutil.ToFloat64(f.cfg.Watches); n != 0 || len(f.feeds)+len(f.clients) != 0 {
			t.Errorf("%v watches, %d feeds and %d clients remain", n, len(f.feeds), len(f.clients))
		}
	})
}

func TestFailedQueryRejectsOnlyNewWatches(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		old := f.watch(t)
		old.received(t, "7 update=false")
		f.next(listing(), wire.Refuse(wire.CodeUnavailable, "not now"))
		late := f.watch(t)
		late.received(t, "7 not now")
		f.next(listing(open("a", 1)), nil)
		old.received(t, "7 update=true a:1")
		late.received(t)
	})
}

func TestUpdateTooLargeForAFrameSendsTheWholePage(t *testing.T) {
	rooms := func(prefix string) (p page) {
		for i := range 1000 {
			p.rooms = append(p.rooms, open(fmt.Sprint(prefix, i), 1))
		}
		p.json, _ = encodeRooms(p.rooms)
		return p
	}
	old, p := rooms("a"), rooms("b")
	if f := p.update(&old); f == nil || f.Update || !bytes.Equal(f.JSON, p.json) {
		t.Error("want the whole page")
	}
}

func TestLimits(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		rejected := func(want wire.Code, c client, ref uint32, kind string) {
			t.Helper()
			if e := f.Watch(c, ref, directory.Query{Kind: kind}); e == nil || e.Code != want {
				t.Errorf("got %v, want %v", e, want)
			}
		}
		f.closed = true
		rejected(wire.CodeUnavailable, make(client), 1, "chat")
		if len(f.feeds)+len(f.clients) != 0 {
			t.Error("a watch during shutdown leaves state behind")
		}
		f.closed = false

		var c client
		for i := range maxPages {
			if i%MaxWatches == 0 {
				c = make(client, MaxWatches)
			}
			if e := f.Watch(c, uint32(i), directory.Query{Kind: fmt.Sprint("k", i)}); e != nil {
				t.Fatal(e)
			}
		}
		rejected(wire.CodeBadRequest, c, maxPages-1, "k0")
		rejected(wire.CodeTooManyLists, c, maxPages, "k0")
		rejected(wire.CodeBusy, make(client), 1, "chat")
		for range maxWatchers - 1 {
			if e := f.Watch(make(client, 1), 1, directory.Query{Kind: "k0"}); e != nil {
				t.Fatal(e)
			}
		}
		rejected(wire.CodeBusy, make(client), 1, "k0")
	})
}

func TestLongListIsCut(t *testing.T) {
	many := make([]directory.OpenRoom, MaxPageSize)
	for i := range many {
		many[i] = directory.OpenRoom{Room: "chat/r1", Labels: map[string]string{"x": strings.Repeat("y", 1000)}}
	}
	if b, n := encodeRooms(many); n == 0 || n == len(many) || len(b) > maxPageBytes || len(b) < maxPageBytes-2000 || b[len(b)-1] != ']' {
		t.Errorf("list of %d bytes, want just under %d", len(b), maxPageBytes)
	}
}
