package codec

import (
	"reflect"
	"unsafe"

	"github.com/limpet-games/limpet/internal/base/state/mirror"
)

// Cache encodes one state again and again. For its large lists and maps it
// keeps the encoded rows, and encodes only those whose memory has changed. The
// result is exactly that of Form.Append. A Cache is not safe for concurrent use.
type Cache struct {
	Form
	Often bool          // the state is encoded after every change, so smaller collections are worth caching
	Now   mirror.Moment // if set, Save relies on what Hear was told at that moment
	size  int           // of the last encoding
	large *largeCache   // nil until the state has a large collection
}

// largeCache is the part of a Cache that small states do not need.
type largeCache struct {
	round    int // counts encodings
	tables   map[tableKey]*cachedTable
	waits    map[*node]wait // by type of collection
	pointers addresses      // scratch for resolveRuns
	scans    int            // of tables, in total
	encoded  int            // rows that were encoded for the tables, in total
}

type tableKey struct {
	at     unsafe.Pointer
	of     *node
	zeroed bool
}

// wait keeps the cache from trying a type again right after it did not pay off.
type wait struct{ until, rounds int }

const (
	// A collection is cached from manyRows rows, or from someRows in a state of largeState bytes.
	manyRows   = 4096
	someRows   = 64
	largeState = 64 << 10
	// largeOften replaces largeState if Cache.Often is set.
	largeOften = 4 << 10

	// churn is the inverse of the share of changed rows above which encoding all is faster.
	churn = 3
	// maxWait is the longest wait, in encodings.
	maxWait = 512
	// maxCachedRow is the size in bytes of the largest row that is copied.
	maxCachedRow = 1 << 10
)

// Save is like Append, for the state that it encoded before.
func (c *Cache) Save(b []byte, v any) ([]byte, Marks, error) {
	if c.size >= largeState || c.Often && c.size >= largeOften {
		return c.save(b, v, someRows)
	}
	return c.save(b, v, manyRows)
}

// Hear takes the result of a scan by another mirror of one of the state's collections. If nothing has changed the state by the next
// Save, that need not scan it again.
func (c *Cache) Hear(m *mirror.Mirror, changes []mirror.Change, now mirror.Moment) {
	if c.large == nil {
		return
	}
	at, _ := m.Last()
	for _, zeroed := range [...]bool{false, true} {
		if t := c.large.tables[tableKey{at, nodeOf(m.Type()), zeroed}]; t != nil {
			t.mirror.Hear(m, changes, now)
		}
	}
}

// Scans returns how often Save has searched a collection for changed rows itself.
func (c *Cache) Scans() int {
	if c.large == nil {
		return 0
	}
	return c.large.scans
}

// save caches the collections that have at least the given number of rows.
func (c *Cache) save(b []byte, v any, rows int) (out []byte, m Marks, err error) {
	complete := false
	defer func() {
		if !complete { // the encoded rows may be behind their mirrors
			c.large = nil
		}
	}()
	if out, m, err = c.encode(b, v, c, rows); err != nil {
		if c.large == nil {
			return b, m, err
		}
		return c.Append(b, v) // for the path of the value
	}
	if c.size, complete = len(out)-len(b), true; c.large != nil {
		c.large.endRound()
	}
	return out, m, nil
}

// endRound drops the tables of collections that are no longer in the state.
func (c *largeCache) endRound() {
	for k, t := range c.tables {
		if t.used == c.round {
			continue
		}
		if delete(c.tables, k); t.used == t.made { // the game makes a new one each time
			c.pause(k.of)
		}
	}
	c.round++
}

func (c *largeCache) pause(n *node) {
	w := c.waits[n]
	if w.until > c.round {
		return
	}
	if c.round-w.until > maxWait {
		w.rounds = 0
	}
	w.rounds = min(2*w.rounds+2, maxWait)
	w.until = c.round + w.rounds
	c.waits[n] = w
}

// cached appends the rows of a list or map from the cache. It returns false if
// the caller must encode them.
func (e *encoder) cached(v reflect.Value, n *node) (bool, error) {
	if e.cache == nil || v.Len() < e.cacheFrom || !v.CanAddr() {
		return false, nil
	}
	shape := n.shape()
	if shape == nil {
		return false, nil
	}
	if e.cache.large == nil {
		e.cache.large = &largeCache{tables: map[tableKey]*cachedTable{}, waits: map[*node]wait{}}
	}
	c, p := e.cache.large, v.Addr().UnsafePointer()
	at, count := shape.Locate(p)
	key := tableKey{at, n, e.zeroed}
	t := c.tables[key]
	switch {
	case t == nil && c.waits[n].until > c.round, t != nil && t.used == c.round:
		return false, nil
	case t == nil:
		t = &cachedTable{of: n, mirror: mirror.NewFollower(shape), made: c.round}
		c.tables[key] = t
	}
	t.used = c.round
	changes, scanned := t.mirror.Scan(p, e.cache.Now)
	if scanned {
		c.scans++
	}
	if t.mirror.Volatile() > count/churn || t.made != c.round && len(changes) > count/churn+1 {
		delete(c.tables, key)
		c.pause(n)
		return false, nil
	}
	c.encoded += len(changes)
	if err := t.update(e, changes, count); err != nil {
		return true, err
	}
	return true, t.appendRows(e, v)
}

// shape returns the shape of a list or map whose rows can be cached, or nil.
func (n *node) shape() *mirror.Shape {
	n.shaped.Do(func() {
		if n.class == table && n.key.class != signed && n.key.class != unsigned && n.key.class != text {
			return
		}
		if s := mirror.NewShape(n.t, mirror.Rules{Field: fieldRule, Type: typeRule}); s.RowSize() <= maxCachedRow {
			n.rows = s
		}
	})
	return n.rows
}

func fieldRule(f reflect.StructField) mirror.Rule {
	if _, _, saved := fieldOf(f, nil); !saved {
		return mirror.Skip
	}
	return mirror.Follow
}

func typeRule(t reflect.Type) mirror.Rule {
	switch class := classOf(t); {
	case class == custom && t.Kind() == reflect.Array: // such as a UUID
		return mirror.Opaque
	case class == custom: // a marshaler may read anything, such as the clock
		return mirror.Volatile
	}
	return mirror.Follow
}
