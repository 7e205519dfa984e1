package actor

import (
	"fmt"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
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

// Receipt records the response to a command. It is part of the checkpoint
// format.
type Receipt struct {
	_       struct{} `cbor:",toarray"`
	ID      []byte
	Sum     uint64 // hash of the command's data
	Answer  []byte
	Refused wire.Code
	Text    string
	kept    commit.Promise
}

func (a *Receipt) size() int { return len(a.Answer) + len(a.Text) }

func (a *Receipt) answer() Answer {
	if a.Refused != wire.CodeNone {
		return refused(a.Refused, a.Text)
	}
	return Answer{Data: a.Answer}
}

// Repeat returns the response to a retry of the command, or an error if its
// data differs.
func (a *Receipt) Repeat(data []byte) Answer {
	if a.Sum != xxhash.Sum64(data) {
		return refused(wire.CodeBadRequest, "the key was used for another command")
	}
	return a.answer()
}

// receipts holds the receipts in a room's checkpoint. A nil pointer is an empty
// list.
type receipts struct {
	list    []Receipt             // oldest first
	index   map[wire.Instance]int // position in list, plus dropped
	dropped int
	bytes   int
}

// receiptPart is the part for receipts.
type receiptPart struct{ r *Room }

// needs keeps a closed room's name until the host has archived its receipts.
func (p receiptPart) needs() needs { return needs{flags: needOpen.when(len(p.r.receipts.list) > 0)} }

func (p receiptPart) save(s *saved) { s.Commands = p.r.receipts.list }

func (p receiptPart) restore(s *saved) error {
	r := p.r
	for _, a := range s.Commands {
		if len(a.ID) != len(wire.Instance{}) || len(a.Answer) > wire.MaxPayload {
			return fmt.Errorf("invalid receipt: ID of %d bytes, response of %d bytes", len(a.ID), len(a.Answer))
		}
		a.Text = clip(a.Text)
		if r.origin.migrated() { // the previous instance may have been ahead of the store
			a.kept = r.commit.NextCheckpoint()
		}
		r.remember(a)
	}
	return nil
}

func (receiptPart) next() time.Time               { return time.Time{} }
func (receiptPart) tick()                         {}
func (receiptPart) flush()                        {}
func (receiptPart) dispatch(Outside)              {}
func (receiptPart) forget(wire.MemberID)          {}
func (receiptPart) disconnect(Port, *peer.Who)    {}
func (receiptPart) close()                        {}
func (receiptPart) markJournal()                  {}
func (receiptPart) stored(*saved, [][]byte) needs { return needs{} }

func (t *receipts) all() []Receipt {
	if t == nil {
		return nil
	}
	return t.list
}

func (t *receipts) find(id wire.Instance) *Receipt {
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
	n, size := len(t.list)-1, t.list[len(t.list)-1].size()
	for n > 0 && len(t.list)-n < MaxAnswered && size+t.list[n-1].size() <= MaxAnsweredBytes {
		n--
		size += t.list[n].size()
	}
	return n
}

func (r *Room) remember(a Receipt) {
	if r.receipts == nil {
		r.receipts = &receipts{index: map[wire.Instance]int{}}
	}
	t := r.receipts
	t.index[wire.Instance(a.ID)] = t.dropped + len(t.list)
	t.list = append(t.list, a)
	t.bytes += a.size()
	r.added(result.Receipts)
}

// HasReceipt reports whether the room has the receipt of a command, or of the
// request that created it.
func (r *Room) HasReceipt(id wire.Instance) bool { return r.receipts.find(id) != nil }

// Receipt returns a copy of the receipt with the given ID, or nil.
func (r *Room) Receipt(id wire.Instance) *Receipt {
	if a := r.receipts.find(id); a != nil {
		return new(*a)
	}
	return nil
}

// ReceiptsFull reports whether new commands with a key must wait until receipts
// have been archived.
func (r *Room) ReceiptsFull() bool {
	t := r.receipts
	return t != nil && (len(t.list) >= maxReceipts || t.bytes >= maxReceiptBytes)
}

// Receipts returns all receipts, oldest first. They are valid until the next
// event.
func (r *Room) Receipts() []Receipt { return r.receipts.all() }

// Archivable returns the oldest receipts if a batch is due or, if all is set,
// as many as possible. Their commands are durable. They are valid until the
// next event.
func (r *Room) Archivable(all bool) []Receipt {
	list := r.receipts.all()
	n := len(list)
	if !all {
		n = r.receipts.old()
	}
	durable := len(list)
	for n > 0 && durable > 0 && !r.commit.Durable(list[durable-1].kept) {
		durable--
	}
	if durable < n && (!all || r.ending.on) {
		return nil // wait, so that they form a single batch
	}
	return list[:min(n, durable)]
}

// DropReceipts drops the n oldest receipts after they have been archived.
func (r *Room) DropReceipts(n int) {
	t := r.receipts
	if n == len(t.all()) {
		r.receipts = nil
		if r.Needs().Lingers { // otherwise the end is announced after the tombstone is written
			r.announceEnd()
		}
		return
	}
	for i := range t.list[:n] {
		a := &t.list[i]
		if id := wire.Instance(a.ID); t.index[id] == t.dropped+i {
			delete(t.index, id)
		}
		t.bytes -= a.size()
	}
	t.list = slices.Delete(t.list, 0, n)
	t.dropped += n
}

// StoredReceipts returns the receipts in a checkpoint body, which may be nil,
// and in the journal that follows it. It does not run the handler, so the
// responses to commands without a recorded result are unknown.
func StoredReceipts(body []byte, journal [][]byte) ([]Receipt, error) {
	body, _, journal = Fold(body, 0, journal)
	var s saved
	if body != nil {
		if err := decMode.Unmarshal(body, &s); err != nil {
			return nil, err
		}
	}
	for i, b := range journal {
		e, err := DecodeEntry(uint64(i+1), b)
		if err != nil {
			return nil, err
		}
		if e.Kind == EntryCommand && e.Count != commandOnce {
			s.Commands = append(s.Commands, Receipt{ID: e.Instance[:], Sum: xxhash.Sum64(e.Data), Refused: wire.CodeNoRoom,
				Text: "the room applied this command, but was closed after a crash and the response is lost"})
		}
	}
	return slices.DeleteFunc(s.Commands, func(a Receipt) bool { return len(a.ID) != len(wire.Instance{}) }), nil
}
