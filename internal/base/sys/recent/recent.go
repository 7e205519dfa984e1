// Package recent provides a size-limited list and map, which evict the oldest entry when they are full.
package recent

import (
	"iter"
	"slices"
)

// Append appends v to a list of at most limit values, oldest first. Like append, it may reuse the list's memory.
func Append[T any](list []T, v T, limit int) []T {
	if over := len(list) + 1 - limit; over > 0 {
		clear(list[:over])
		list = list[over:] // append eventually copies the rest
	}
	return append(list, v)
}

// Map keeps the most recently put entries. It is not safe for concurrent use.
type Map[K comparable, V any] struct {
	limit  int
	values map[K]V
	order  []K // keys of values, oldest first
}

// NewMap returns an empty map of at most limit entries.
func NewMap[K comparable, V any](limit int) Map[K, V] {
	return Map[K, V]{limit: limit, values: map[K]V{}}
}

// Get returns the value of k, and reports whether there is one.
func (m *Map[K, V]) Get(k K) (v V, ok bool) {
	v, ok = m.values[k]
	return v, ok
}

// Put sets the value of k, which becomes the newest entry.
func (m *Map[K, V]) Put(k K, v V) {
	m.Remove(k)
	if len(m.order) >= m.limit {
		delete(m.values, m.order[0])
		m.order = m.order[1:]
	}
	m.values[k] = v
	m.order = append(m.order, k)
}

// Remove deletes the entry of k, if there is one.
func (m *Map[K, V]) Remove(k K) {
	if _, ok := m.values[k]; ok {
		delete(m.values, k)
		at := slices.Index(m.order, k)
		m.order = slices.Delete(m.order, at, at+1)
	}
}

// All returns an iterator over the entries, oldest first. The map must not be modified during the iteration.
func (m *Map[K, V]) All() iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		for _, k := range m.order {
			if !yield(k, m.values[k]) {
				return
			}
		}
	}
}
