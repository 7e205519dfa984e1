package sim

import (
	"context"
	"errors"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// fullStore is a store that reports how full it is, as those that Limpet ships do.
type fullStore interface {
	snapshot.Store
	snapshot.Measured
}

// A connection is one process's handle on a shipped store.
type connection interface {
	// use calls f with the store. After an error, the results of f must not be used.
	use(ctx context.Context, f func(fullStore) error) error
	// Shut is called when the process ends, also if it was killed.
	Shut() error
}

// storeClient passes a process's calls to a shipped store through the simulation's faults.
type storeClient struct {
	connection
	process *process
	around  interceptor
}

var _ fullStore = storeClient{}

func (c storeClient) exec(ctx context.Context, method string, f func(fullStore, context.Context) error) (err error) {
	ctx, cancel := snapshot.WithDeadline(ctx)
	defer cancel()
	noteError := func() { c.process.storeErrors.begin()() }
	lost := c.around(ctx, method, func() {
		defer context.AfterFunc(ctx, noteError)() // a call that waits for the disk outlasts its deadline
		err = c.use(ctx, func(s fullStore) error { return f(s, ctx) })
	})
	if lost != nil {
		return lost
	}
	if err != nil && !errors.Is(err, snapshot.ErrLeaseEnded) {
		noteError()
	}
	return err
}

// fetch is exec for a method with a result.
func fetch[A any](ctx context.Context, c storeClient, method string, f func(fullStore, context.Context) (A, error)) (A, error) {
	var answer, none A
	err := c.exec(ctx, method, func(s fullStore, ctx context.Context) (err error) {
		answer, err = f(s, ctx)
		return err
	})
	if err != nil {
		return none, err
	}
	return answer, nil
}

// forward is fetch for a method with one argument.
func forward[Q, A any](ctx context.Context, c storeClient, method string, f func(fullStore, context.Context, Q) (A, error), q Q) (A, error) {
	return fetch(ctx, c, method, func(s fullStore, ctx context.Context) (A, error) { return f(s, ctx, q) })
}

func (c storeClient) List(ctx context.Context, cursor string, most int) (page []snapshot.Entry, next string, err error) {
	err = c.exec(ctx, "List", func(s fullStore, ctx context.Context) (err error) {
		page, next, err = s.List(ctx, cursor, most)
		return err
	})
	if err != nil {
		return nil, "", err
	}
	return page, next, nil
}

func (c storeClient) Fill(ctx context.Context) ([]snapshot.Fill, error) {
	return fetch(ctx, c, "Fill", fullStore.Fill)
}

func (c storeClient) TakeLease(ctx context.Context, h snapshot.Holder, ttl time.Duration) error {
	return c.exec(ctx, "TakeLease", func(s fullStore, ctx context.Context) error { return s.TakeLease(ctx, h, ttl) })
}

func (c storeClient) RenewLease(ctx context.Context, h snapshot.Holder, ttl time.Duration) error {
	return c.exec(ctx, "RenewLease", func(s fullStore, ctx context.Context) error { return s.RenewLease(ctx, h, ttl) })
}

func (c storeClient) EndLease(ctx context.Context, h snapshot.Holder) error {
	return c.exec(ctx, "EndLease", func(s fullStore, ctx context.Context) error { return s.EndLease(ctx, h) })
}

func (c storeClient) LeaseAlive(ctx context.Context, h snapshot.Holder) (bool, error) {
	return forward(ctx, c, "LeaseAlive", fullStore.LeaseAlive, h)
}

func (c storeClient) Claim(ctx context.Context, reqs []snapshot.ClaimRequest) ([]snapshot.ClaimResult, error) {
	return forward(ctx, c, "Claim", fullStore.Claim, reqs)
}

func (c storeClient) Check(ctx context.Context, claims []snapshot.Claim) ([]error, error) {
	return forward(ctx, c, "Check", fullStore.Check, claims)
}

func (c storeClient) Save(ctx context.Context, reqs []snapshot.SaveRequest) ([]error, error) {
	return forward(ctx, c, "Save", fullStore.Save, reqs)
}

func (c storeClient) Append(ctx context.Context, reqs []snapshot.AppendRequest) ([]error, error) {
	return forward(ctx, c, "Append", fullStore.Append, reqs)
}

func (c storeClient) Note(ctx context.Context, reqs []snapshot.NoteRequest) ([]error, error) {
	return forward(ctx, c, "Note", fullStore.Note, reqs)
}

func (c storeClient) Close(ctx context.Context, reqs []snapshot.CloseRequest) ([]error, error) {
	return forward(ctx, c, "Close", fullStore.Close, reqs)
}

func (c storeClient) Hold(ctx context.Context, reqs []snapshot.HoldRequest) ([]error, error) {
	return forward(ctx, c, "Hold", fullStore.Hold, reqs)
}

func (c storeClient) HandOff(ctx context.Context, reqs []snapshot.HandOffRequest) ([]snapshot.HandOffResult, error) {
	return forward(ctx, c, "HandOff", fullStore.HandOff, reqs)
}

func (c storeClient) Mend(ctx context.Context, reqs []snapshot.MendRequest) ([]snapshot.MendResult, error) {
	return forward(ctx, c, "Mend", fullStore.Mend, reqs)
}

func (c storeClient) Load(ctx context.Context, rooms []wire.RoomID) ([]snapshot.LoadResult, error) {
	return forward(ctx, c, "Load", fullStore.Load, rooms)
}

func (c storeClient) Beat(ctx context.Context, process string, n uint64) (snapshot.Beat, error) {
	return fetch(ctx, c, "Beat", func(s fullStore, ctx context.Context) (snapshot.Beat, error) {
		return s.Beat(ctx, process, n)
	})
}

func (c storeClient) Remind(ctx context.Context, rs []snapshot.Reminder) error {
	return c.exec(ctx, "Remind", func(s fullStore, ctx context.Context) error { return s.Remind(ctx, rs) })
}

func (c storeClient) TakeDue(ctx context.Context, kind string, now, then time.Time, most int) ([]snapshot.Reminder, error) {
	return fetch(ctx, c, "TakeDue", func(s fullStore, ctx context.Context) ([]snapshot.Reminder, error) {
		return s.TakeDue(ctx, kind, now, then, most)
	})
}

func (c storeClient) AddReceipts(ctx context.Context, room wire.RoomID, b snapshot.ReceiptBatch) error {
	return c.exec(ctx, "AddReceipts", func(s fullStore, ctx context.Context) error { return s.AddReceipts(ctx, room, b) })
}

func (c storeClient) LoadReceipts(ctx context.Context, room wire.RoomID, skip func(id uint64) bool) ([]snapshot.ReceiptBatch, error) {
	return fetch(ctx, c, "LoadReceipts", func(s fullStore, ctx context.Context) ([]snapshot.ReceiptBatch, error) {
		return s.LoadReceipts(ctx, room, skip)
	})
}

func (c storeClient) PutCopies(ctx context.Context, copies []snapshot.Copy) error {
	return c.exec(ctx, "PutCopies", func(s fullStore, ctx context.Context) error { return s.PutCopies(ctx, copies) })
}

func (c storeClient) ListCopies(ctx context.Context, rooms []wire.RoomID) ([][]snapshot.Copy, error) {
	return forward(ctx, c, "ListCopies", fullStore.ListCopies, rooms)
}

func (c storeClient) LoadCopy(ctx context.Context, of snapshot.Copy) ([]byte, error) {
	return forward(ctx, c, "LoadCopy", fullStore.LoadCopy, of)
}

func (c storeClient) Table(ctx context.Context, name string, known uint64) (snapshot.Table, error) {
	return fetch(ctx, c, "Table", func(s fullStore, ctx context.Context) (snapshot.Table, error) {
		return s.Table(ctx, name, known)
	})
}

func (c storeClient) ChangeTable(ctx context.Context, name string, from, to uint64, rows map[string][]byte) error {
	return c.exec(ctx, "ChangeTable", func(s fullStore, ctx context.Context) error { return s.ChangeTable(ctx, name, from, to, rows) })
}
