package batch

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/limpet-games/limpet/snapshot"
)

// A delta takes the place of a checkpoint, so it goes through the host's snapshot.Writer too. That orders it with the room's
// checkpoints, batches and retries it, and notices an outage. Its request has this Data, which is never stored:
//
//	deltaMark | each entry: uvarint length | bytes

// deltaMark differs from the start of every checkpoint.
const deltaMark = "delta"

// AppendDelta appends the Data of a request that appends entries to a journal. Its Journal must be the number of the last one.
func AppendDelta(b []byte, entries [][]byte) []byte {
	b = append(b, deltaMark...)
	for _, e := range entries {
		b = append(binary.AppendUvarint(b, uint64(len(e))), e...)
	}
	return b
}

func isDelta(req snapshot.SaveRequest) bool { return bytes.HasPrefix(req.Data, []byte(deltaMark)) }

func appendRequest(req snapshot.SaveRequest) snapshot.AppendRequest {
	var entries [][]byte
	for b := req.Data[len(deltaMark):]; len(b) > 0; {
		size, n := binary.Uvarint(b)
		entries, b = append(entries, b[n:][:size]), b[n:][size:]
	}
	return snapshot.AppendRequest{Claim: req.Claim, First: req.Journal + 1 - uint64(len(entries)), Entries: entries}
}

// DeltaStore is the store of a snapshot.Writer. Its Save also takes the requests of AppendDelta.
type DeltaStore struct{ snapshot.Store }

// Save stores checkpoints and deltas, side by side so that they can share a commit.
func (s DeltaStore) Save(ctx context.Context, reqs []snapshot.SaveRequest) ([]error, error) {
	var deltas []snapshot.AppendRequest
	for _, req := range reqs {
		if isDelta(req) {
			deltas = append(deltas, appendRequest(req))
		}
	}
	switch len(deltas) {
	case 0:
		return s.Store.Save(ctx, reqs)
	case len(reqs):
		return s.Append(ctx, deltas)
	}
	var saved []error
	var errSave error
	var saving sync.WaitGroup
	saving.Go(func() { saved, errSave = s.Store.Save(ctx, slices.DeleteFunc(slices.Clone(reqs), isDelta)) })
	appended, errAppend := s.Append(ctx, deltas)
	saving.Wait()
	if err := errors.Join(errAppend, errSave); err != nil {
		return nil, err
	}
	if len(appended) != len(deltas) || len(saved) != len(reqs)-len(deltas) {
		return nil, fmt.Errorf("got %d responses to %d requests", len(appended)+len(saved), len(reqs))
	}
	errs := make([]error, len(reqs))
	for i, req := range reqs {
		if isDelta(req) {
			errs[i], appended = appended[0], appended[1:]
		} else {
			errs[i], saved = saved[0], saved[1:]
		}
	}
	return errs, nil
}
