package command

import (
	"fmt"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/rooms/internal/actor/part"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
	"github.com/limpet-games/limpet/rooms/internal/save/result"
	"github.com/limpet-games/limpet/wire"
)

// A room keeps a receipt for each command with an idempotency key. It never
// discards one itself: the host moves older receipts to an archive in the
// store, and then drops them from the room. A replay only adds receipts, so
// dropping them is not journaled.

const (
	// MaxAnswered and MaxAnsweredBytes limit the newest receipts, which stay in
	// the checkpoint regardless of age. Releases without an archive see only
	// these. They are also the minimum size of an archive batch.
	MaxAnswered      = 256
	MaxAnsweredBytes = 64 << 10

	// At either of these limits, the room rejects new commands with a key until
	// receipts have been archived.
	maxReceipts     = 4096
	maxReceiptBytes = 192 << 10
)

func sizeOf(a checkpoint.Receipt) int { return len(a.Answer) + len(a.Text) }

func answerOf(a checkpoint.Receipt) Answer {
	if a.Refused != wire.CodeNone {
		return refused(a.Refused, a.Text)
	}
	return Answer{Data: a.Answer}
}

// Repeat returns the response to a retry of a receipt's command, or an error if its data differs.
func Repeat(a *checkpoint.Receipt, data []byte) Answer {
	if a.Sum != xxhash.Sum64(data) {
		return refused(wire.CodeBadRequest, "the key was used for another command")
	}
	return answerOf(*a)
}

// receipts holds the receipts in a room's checkpoint. A nil pointer is an empty
// list.
type receipts struct {
	list    []checkpoint.Receipt  // oldest first
	index   map[wire.Instance]int // position in list, plus dropped
	dropped int
	bytes   int
}

func (t *receipts) all() []checkpoint.Receipt {
	if t == nil {
		return nil
	}
	return t.list
}

func (t *receipts) find(id wire.Instance) *checkpoint.Receipt {
	if t == nil {
		return nil
	}
	if i, ok := t.index[id]; ok {
		return &t.list[i-t.dropped]
	}
	return nil
}

// old returns the number of receipts that precede the newest ones, or 0 if they
// are too few for a batch.
func (t *receipts) old() int {
	if t == nil || len(t.list) < 2*MaxAnswered && t.bytes < 2*MaxAnsweredBytes {
		return 0
	}
	n, size := len(t.list)-1, sizeOf(t.list[len(t.list)-1])
	for n > 0 && len(t.list)-n < MaxAnswered && size+sizeOf(t.list[n-1]) <= MaxAnsweredBytes {
		n--
		size += sizeOf(t.list[n])
	}
	return n
}

func (p *Part) remember(a checkpoint.Receipt) {
	if p.receipts == nil {
		p.receipts = &receipts{index: map[wire.Instance]int{}}
	}
	t := p.receipts
	t.index[wire.Instance(a.ID)] = t.dropped + len(t.list)
	t.list = append(t.list, a)
	t.bytes += sizeOf(a)
	p.env.Queued[result.Receipts]++
}

// HasReceipt reports whether the room has the receipt of a command, or of the
// request that created it.
func (p *Part) HasReceipt(id wire.Instance) bool { return p.receipts.find(id) != nil }

// Receipt returns a copy of the receipt with the given ID, or nil.
func (p *Part) Receipt(id wire.Instance) *checkpoint.Receipt {
	if a := p.receipts.find(id); a != nil {
		return new(*a)
	}
	return nil
}

// ReceiptsFull reports whether new commands with a key must wait until receipts
// have been archived.
func (p *Part) ReceiptsFull() bool {
	t := p.receipts
	return t != nil && (len(t.list) >= maxReceipts || t.bytes >= maxReceiptBytes)
}

// Receipts returns all receipts, oldest first. They are valid until the next
// event.
func (p *Part) Receipts() []checkpoint.Receipt { return p.receipts.all() }

// Archivable returns the oldest receipts if a batch is due or, if all is set,
// as many as possible. Their commands are durable. They are valid until the
// next event.
func (p *Part) Archivable(all bool) []checkpoint.Receipt {
	list := p.receipts.all()
	n := len(list)
	if !all {
		n = p.receipts.old()
	}
	durable := len(list)
	for n > 0 && durable > 0 && !p.env.Commit.Durable(list[durable-1].Kept) {
		durable--
	}
	if durable < n && (!all || p.env.Closed()) {
		return nil // wait, so that they form a single batch
	}
	return list[:min(n, durable)]
}

// DropReceipts drops the n oldest receipts after they have been archived.
func (p *Part) DropReceipts(n int) {
	t := p.receipts
	if n == len(t.all()) {
		p.receipts = nil
		return
	}
	for i := range t.list[:n] {
		a := t.list[i]
		if id := wire.Instance(a.ID); t.index[id] == t.dropped+i {
			delete(t.index, id)
		}
		t.bytes -= sizeOf(a)
	}
	t.list = slices.Delete(t.list, 0, n)
	t.dropped += n
}

// InUse reports whether the room has receipts.
func (p *Part) InUse() bool { return p.receipts != nil }

// Needs keeps a closed room's name until the host has archived its receipts.
func (p *Part) Needs() part.Needs { return part.Needs{Flags: part.Open.When(p.InUse())} }

// Save implements part.Part.
func (p *Part) Save(b *checkpoint.Body) { b.Commands = p.receipts.all() }

// Restore implements part.Part.
func (p *Part) Restore(s *checkpoint.Body) error {
	for _, a := range s.Commands {
		if len(a.ID) != len(wire.Instance{}) || len(a.Answer) > wire.MaxPayload {
			return fmt.Errorf("invalid receipt: ID of %d bytes, response of %d bytes", len(a.ID), len(a.Answer))
		}
		a.Text = stream.Reason(a.Text)
		if p.env.Origin.Migrated() { // the previous instance may have been ahead of the store
			a.Kept = p.env.Commit.NextCheckpoint()
		}
		p.remember(a)
	}
	return nil
}

// StoredReceipts returns the receipts in a checkpoint body, which may be nil,
// and in the journal that follows it. It does not run the handler, so the
// responses to commands without a recorded result are unknown.
func StoredReceipts(body []byte, entries [][]byte) ([]checkpoint.Receipt, error) {
	body, _, entries = journal.Fold(body, 0, entries)
	var s checkpoint.Body
	if body != nil {
		if err := codec.Decoding.Unmarshal(body, &s); err != nil {
			return nil, err
		}
	}
	for i, b := range entries {
		e, err := journal.Decode(uint64(i+1), b)
		if err != nil {
			return nil, err
		}
		if e.Kind == journal.Command && e.Count != journal.CommandOnce {
			s.Commands = append(s.Commands, checkpoint.Receipt{ID: e.Instance[:], Sum: xxhash.Sum64(e.Data), Refused: wire.CodeNoRoom,
				Text: "the room applied this command, but was closed after a crash and the response is lost"})
		}
	}
	return slices.DeleteFunc(s.Commands, func(a checkpoint.Receipt) bool { return len(a.ID) != len(wire.Instance{}) }), nil
}
