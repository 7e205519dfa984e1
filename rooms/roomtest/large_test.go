package roomtest_test

import (
	"fmt"
	"testing"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// county is a game with many rows, of which a request changes one.
type county struct {
	rooms.Base
	look  func(*county) `cbor:"-"` // in Shared
	state struct{ Fields map[int]*countyField }
}

type countyField struct {
	Owner string
	Crops []int
	Store map[string]int
}

// Reap is the request of a county.
type Reap struct{ Field int }

func (c *county) State() any { return &c.state }

func (c *county) Shared() rooms.View {
	if c.look != nil {
		c.look(c)
	}
	return &c.state
}

func (c *county) reap(_ rooms.Room, _ rooms.Member, in Reap) (int, error) {
	f := c.state.Fields[in.Field]
	f.Store["rye"]++
	return f.Store["rye"], nil
}

func countyKind(rows int, look func(*county)) rooms.Kind {
	return rooms.Kind{Name: "county", Routes: []rooms.Route{rooms.OnRequest((*county).reap)}, New: func() rooms.Handler {
		c := &county{look: look}
		c.state.Fields = map[int]*countyField{}
		for i := range rows {
			c.state.Fields[i] = &countyField{fmt.Sprint("farmer ", i), []int{1, 2, 3}, map[string]int{"rye": 1, "hay": 2}}
		}
		return c
	}}
}

func TestSharedMustNotChangeARowOfALargeState(t *testing.T) {
	kind := countyKind(5000, func(c *county) {
		if c.state.Fields[4].Store["rye"] > 1 {
			c.state.Fields[77].Store["hay"]++
		}
	})
	wantReport(t, "the handler changes State.Fields.77.Store.hay in Shared", func(t roomtest.T) {
		ann := roomtest.New(t, kind).Join("ann", nil)
		for i := range 5 {
			if _, err := ann.Request(Reap{i}); err != nil {
				t.Fatalf("%v", err)
			}
		}
	})
}

// BenchmarkLargeState measures the first requests of a test, which get the most checks.
func BenchmarkLargeState(b *testing.B) {
	const rows, requests = 20_000, 100
	for range b.N {
		b.StopTimer()
		ann := roomtest.New(b, countyKind(rows, nil)).Join("ann", nil)
		b.StartTimer()
		for i := range requests {
			if _, err := ann.Request(Reap{i}); err != nil {
				b.Fatal(err)
			}
		}
	}
	b.ReportMetric(b.Elapsed().Seconds()*1000/float64(b.N*requests), "ms/request")
}
