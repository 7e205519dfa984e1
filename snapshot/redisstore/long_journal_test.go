//go:build integration

package redisstore

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

// pageHook is called with each page of a journal that is read outside a script.
type pageHook func(entries int)

func (pageHook) DialHook(next redis.DialHook) redis.DialHook { return next }

func (pageHook) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

func (h pageHook) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		err := next(ctx, cmd)
		if page, ok := cmd.(*redis.StringSliceCmd); ok && cmd.Name() == "lrange" {
			h(len(page.Val()))
		}
		return err
	}
}

func TestLongJournalIsReadInPages(t *testing.T) {
	s, writer, ctx := dialed(t, shared.URL()), dialed(t, shared.URL()), wait.Context(t)
	c := made(t, s, "k/a", 7)
	var entries [][]byte
	for i := range 3*journalPage + 5 {
		entries = append(entries, bytes.Repeat(fmt.Appendf(nil, "%08d", i), 1<<10))
	}
	errs, err := s.Append(ctx, []snapshot.AppendRequest{{Claim: c, First: 1, Entries: entries}})
	noError(t, err)
	noError(t, errs[0])
	var pages []int
	var betweenPages func()
	s.client.AddHook(pageHook(func(n int) {
		if pages = append(pages, n); betweenPages != nil {
			betweenPages()
			betweenPages = nil
		}
	}))
	want := func(what string, j snapshot.Journal, err error, base int) {
		t.Helper()
		if err != nil || j.Base != uint64(base) || !slices.EqualFunc(j.Entries, entries[base:], bytes.Equal) {
			t.Errorf("%s has %d entries after %d: %v", what, len(j.Entries), j.Base, err)
		}
		if len(pages) < 3 || slices.Max(pages) > journalPage {
			t.Errorf("%s has read the pages %v", what, pages)
		}
		pages = nil
	}

	claimed, err := s.Claim(ctx, []snapshot.ClaimRequest{{Room: "k/a", Holder: "n#1.1", Nonce: 8, Mode: wire.ModeJoin}})
	noError(t, err)
	want("the claim", claimed[0].Journal, claimed[0].Err, 0)

	betweenPages = func() { // moves the entries, and keeps their number
		errs, err := writer.Save(ctx, []snapshot.SaveRequest{{Claim: claimed[0].Claim, Seq: 1, Data: []byte("state"), Journal: 1}})
		noError(t, err)
		entries = append(entries, []byte("last"))
		more, err := writer.Append(ctx, []snapshot.AppendRequest{{Claim: claimed[0].Claim, First: uint64(len(entries)), Entries: entries[len(entries)-1:]}})
		noError(t, err)
		noError(t, cmp.Or(errs[0], more[0]))
	}
	loaded, err := s.Load(ctx, []wire.RoomID{"k/a"})
	noError(t, err)
	want("the load", loaded[0].Journal, loaded[0].Err, 1)
}
