package sqlitestore

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"strings"

	"github.com/fxamacker/cbor/v2"

	"github.com/limpet-games/limpet/internal/base/sys/atomicfile"
	"github.com/limpet-games/limpet/snapshot/sqlitestore/internal/prepared"
)

// Rebuild creates a store in dir, which must exist and have none, from n layers of one [ChangeLog]. read passes layer i to
// use. Layer 0 is from WriteAll, and each other one has the changes since its predecessor. The result is like one of [Restore].
func Rebuild(ctx context.Context, dir string, n int, read func(i int, use func(io.Reader) error) error) error {
	if err := rebuild(ctx, dir, n, read); err != nil {
		return fmt.Errorf("rebuild the store in %s: %w", dir, plain(err))
	}
	return nil
}

func rebuild(ctx context.Context, dir string, n int, read func(int, func(io.Reader) error) error) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	file, err := os.CreateTemp(dir, "limpet-*.partial")
	if err != nil {
		return err
	}
	defer func() { _, _ = file.Close(), os.Remove(file.Name()) }() // it has been synced, and has its final name too
	c, err := prepared.Open(uriOf(file.Name(), "mode=rw"))
	if err != nil {
		return err
	}
	b := &rebuilder{conn: c, newest: map[string]int{}, inserts: map[string]string{}}
	if err := errors.Join(b.fill(ctx, n, read), c.Close()); err != nil {
		return err
	}
	if err := atOneInstant(ctx, file.Name(), func(none *logCut) error { return detach(ctx, file.Name(), none) }); err != nil {
		return err
	}
	if err := file.Sync(); err != nil {
		return err
	}
	if err := linkNew(file.Name(), filepath.Join(dir, FileName)); err != nil {
		return err
	}
	return atomicfile.SyncDir(dir)
}

// rebuilder reads layers from the newest to the oldest, so that it inserts each row once.
type rebuilder struct {
	conn    *conn
	catalog catalog           // of the newest layer
	newest  map[string]int    // by table and key, the newest layer that has a unit, unless that is layer 0
	inserts map[string]string // statements by table
}

func (b *rebuilder) fill(ctx context.Context, n int, read func(int, func(io.Reader) error) error) error {
	mode, err := cbor.DecOptions{IntDec: cbor.IntDecConvertSignedOrFail, UTF8: cbor.UTF8DecodeInvalid, MaxArrayElements: math.MaxInt32}.DecMode()
	if err != nil {
		return err
	}
	if err := b.conn.Script("PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; PRAGMA cache_size = -32768; BEGIN"); err != nil {
		return err
	}
	for i := n - 1; i >= 0; i-- {
		if err := read(i, func(r io.Reader) error { return b.addLayer(ctx, i, mode.NewDecoder(bufio.NewReader(r))) }); err != nil {
			return err
		}
	}
	return b.conn.Script(fmt.Sprintf("%s; PRAGMA user_version = %d; COMMIT", strings.Join(b.catalog.Others, ";\n"), b.catalog.Version))
}

func (b *rebuilder) addLayer(ctx context.Context, layer int, in *cbor.Decoder) error {
	var l catalog
	if err := in.Decode(&l); err != nil {
		return err
	}
	if err := checkVersion(l.Version); err != nil {
		return err
	}
	if b.catalog.Tables == nil {
		b.catalog = l
		if err := b.conn.Script(strings.Join(l.Tables, ";\n")); err != nil {
			return err
		}
	}
	for ctx.Err() == nil {
		var u unit
		if err := in.Decode(&u); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		key, err := cbor.Marshal([]any{u.Table, u.Key})
		if err != nil {
			return err
		}
		if b.newest[string(key)] > layer || !isCopied(u.Table) {
			continue
		}
		if layer > 0 {
			b.newest[string(key)] = layer
		}
		if err := b.insert(&u); err != nil {
			return fmt.Errorf("%s: %w", &u, err)
		}
	}
	return ctx.Err()
}

// insert inserts a unit. Layer 0 has a row twice if that was deleted and added again while the layer was written.
func (b *rebuilder) insert(u *unit) error {
	for _, row := range u.Rows {
		if b.inserts[u.Table] == "" {
			b.inserts[u.Table] = fmt.Sprintf("INSERT OR REPLACE INTO %s VALUES (%s)", identifiers(u.Table), parameters(len(row)))
		}
		if err := b.conn.Exec(b.inserts[u.Table], row...); err != nil {
			return err
		}
	}
	for i, entry := range u.Journal.Entries {
		n := int64(u.Journal.Base) + 1 + int64(i)
		if err := b.conn.Exec("INSERT OR REPLACE INTO journal (name, n, entry) VALUES (?, ?, ?)", u.Key[0], n, notNull(entry)); err != nil {
			return err
		}
	}
	return nil
}
