package rooms

import (
	"reflect"
	"unsafe"
)

// Changed marks the rows of a shared map that the handler has modified, added
// or deleted. Without keys, it marks all rows. Call it in the same event as the
// change, before or after it.
//
// Marks are an optimization for maps and slices with many thousands of rows of
// which few change. In a field tagged share:"marked", an update compares only
// the marked rows. Replacing the map or slice needs no mark. Marks for other
// fields are ignored.
//
// Checkpoints do not depend on marks, so a missing one never loses data. In
// package roomtest it fails the test. On a host, clients get the change up to
// two seconds late; the room then logs an error that names the row, and stops
// relying on the field's marks.
//
// Data that never changes needs only the tag. Do not use the tag for rows that
// contain an [Applied] or a [Connected].
func Changed[M ~map[K]V, K rowKey, V any](r Room, rows M, keys ...K) {
	markRows(r, reflect.ValueOf(rows).UnsafePointer(), keys)
}

// ChangedAt is like [Changed] for a shared slice: it marks the indexes of the
// rows that the handler has modified or appended. After moving rows, as
// slices.Delete and sorting do, call it without indexes. Truncating needs no
// mark. rows must be the field's current value, not a part of it.
func ChangedAt[S ~[]V, V any](r Room, rows S, indexes ...int) {
	markRows(r, unsafe.Pointer(unsafe.SliceData(rows)), indexes)
}

// rowKey is a type that the keys of a shared map can have.
type rowKey interface {
	~string | ~int | ~int8 | ~int16 | ~int32 | ~int64 | ~uint | ~uint8 | ~uint16 | ~uint32 | ~uint64
}

func markRows[K rowKey](r Room, rows unsafe.Pointer, keys []K) {
	m, ok := r.(interface {
		MarkRow(rows unsafe.Pointer, number uint64, text string)
		MarkRows(rows unsafe.Pointer)
	})
	if !ok { // a fake Room shares no state
		return
	}
	if len(keys) == 0 {
		m.MarkRows(rows)
	}
	for _, k := range keys {
		switch v := reflect.ValueOf(k); {
		case v.CanInt():
			m.MarkRow(rows, uint64(v.Int()), "")
		case v.CanUint():
			m.MarkRow(rows, v.Uint(), "")
		default:
			m.MarkRow(rows, 0, v.String())
		}
	}
}
