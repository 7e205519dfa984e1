// Package dumptest describes the contents of stores as text, so that tests can compare a store with its backup.
package dumptest

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/snapshot/storedump"
)

// OfLive returns a sorted line for each record of a store that does not change meanwhile, except for the rows of some tables.
func OfLive(ctx context.Context, store storedump.Live, omitTables ...string) (lines []string, err error) {
	var parts []storedump.Part
	if err := store.ListParts(ctx, func(some []storedump.Part) { parts = append(parts, some...) }); err != nil {
		return nil, err
	}
	parts = slices.DeleteFunc(parts, func(p storedump.Part) bool {
		return p.Kind == storedump.TablePart && slices.Contains(omitTables, p.Name)
	})
	for len(parts) > 0 {
		records, err := store.ReadParts(ctx, parts)
		if err != nil {
			return nil, err
		}
		for _, record := range slices.Concat(records...) {
			lines = append(lines, describe(record))
		}
		parts = parts[len(records):]
	}
	slices.Sort(lines)
	return slices.Compact(lines), nil
}

// OfSQLite is like OfLive for the SQLite store in a directory.
func OfSQLite(ctx context.Context, dir string) (lines []string, err error) {
	err = sqlitestore.Export(ctx, dir, func(from storedump.Source) error {
		return from.Each(ctx, func(record storedump.Record) error {
			lines = append(lines, describe(record))
			return nil
		})
	})
	slices.Sort(lines)
	return lines, err
}

// describe leaves out what a copy need not keep exactly.
func describe(record storedump.Record) string {
	switch r := record.(type) {
	case storedump.Room:
		return fmt.Sprintln("room", r.Claim, r.Holder, r.Owed, !r.Closed.IsZero(), r.Data != nil, sum(r.Data), r.Base, r.Entries, sum(r.Note))
	case storedump.Entry:
		return fmt.Sprintln("entry", r.Room, r.Index, sum(r.Data))
	case storedump.Reminder:
		return fmt.Sprintln("reminder", r.Room, r.Incarnation, r.At.UnixMilli(), sum(r.Data))
	case storedump.Receipts:
		return fmt.Sprintln("receipts", r.Room, r.ID, r.Expires.UnixMilli(), sum(r.Data))
	case storedump.Copy:
		return fmt.Sprintln("copy", r.Room, r.Key, r.Expires.UnixMilli(), sum(r.Data))
	case storedump.Row:
		return fmt.Sprintln("row", r.Table, r.Name, sum(r.Data))
	case storedump.Lease:
		return fmt.Sprintln("lease", r.Holder)
	}
	return fmt.Sprintf("%T", record)
}

func sum(data []byte) string { return fmt.Sprintf("%d:%.4x", len(data), sha256.Sum256(data)) }

// Missing returns the lines of want that got lacks. Both are sorted.
func Missing(got, want []string) []string {
	return slices.DeleteFunc(slices.Clone(want), func(line string) bool {
		_, found := slices.BinarySearch(got, line)
		return found
	})
}

// Records is a [storedump.Source] in memory.
type Records []storedump.Record

// ID implements [storedump.Source].
func (Records) ID() string { return "records" }

// Each implements [storedump.Source].
func (all Records) Each(_ context.Context, f func(storedump.Record) error) error {
	for _, record := range all {
		if err := f(record); err != nil {
			return err
		}
	}
	return nil
}

// Read returns the records of a store that does not change meanwhile.
func Read(ctx context.Context, store storedump.Live) (all Records, err error) {
	var parts []storedump.Part
	if err := store.ListParts(ctx, func(some []storedump.Part) { parts = append(parts, some...) }); err != nil {
		return nil, err
	}
	order := func(p storedump.Part) string { return fmt.Sprint(p.Kind == storedump.RoomPart, p.Kind, p.Name) }
	slices.SortFunc(parts, func(a, b storedump.Part) int { return strings.Compare(order(a), order(b)) })
	for parts = slices.Compact(parts); len(parts) > 0; {
		records, err := store.ReadParts(ctx, parts)
		if err != nil {
			return nil, err
		}
		all, parts = append(all, slices.Concat(records...)...), parts[len(records):]
	}
	return all, nil
}
