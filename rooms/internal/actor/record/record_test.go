package record

import (
	"testing"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/ending"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/rooms/internal/actor/part"
	"github.com/limpet-games/limpet/rooms/internal/actor/parttest"
	"github.com/limpet-games/limpet/wire"
)

// counter is a Room whose only field is its sequence.
type counter struct{ seq wire.Seq }

func (c *counter) Fill(b *checkpoint.Body)           { b.Format, b.Seq = checkpoint.BaseFormat, c.seq }
func (*counter) EachPart(func(part.Part))            {}
func (*counter) Queued() ([]checkpoint.Receipt, int) { return nil, 0 }

func TestResultsLeadToTheCheckpoint(t *testing.T) {
	b, room := parttest.New(t, rooms.Kind{Durability: rooms.Journal()}, rooms.Base{}), new(counter)
	x := NewEncoder(b.Env, b.Calls, b.Members, new(ending.New(b.Env)), room)
	if err := x.OpenResults(nil); err != nil {
		t.Fatal(err)
	}
	var entries [][]byte
	for room.seq = 1; room.seq <= 2; room.seq++ {
		b.Env.Record(journal.Entry{Kind: journal.Clock})
		w, err := x.TakeWrite(false)
		if err != nil {
			t.Fatal(err)
		}
		entries = append(entries, w.Entries...)
	}
	body, _, rest := journal.Fold(nil, 0, entries)
	if got, err := checkpoint.Decode(body); err != nil || got.Seq != 2 || len(rest) > 0 {
		t.Errorf("the journal leads to %+v and %d entries, error %v", got, len(rest), err)
	}
}
