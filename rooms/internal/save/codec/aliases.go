package codec

import (
	"cmp"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
)

// Marks restore pointers of one type that have the same target. All other memory that a state reaches twice is encoded twice,
// and decoded into copies. The encoder does not look for that, which would slow every save.

const (
	// maxAliases limits the findings of one search.
	maxAliases = 8
	// A sample visits at most sampleRows rows of each collection, and sampleValues values in all.
	sampleRows   = 64
	sampleValues = 4096
)

// Aliases describes the memory that the state v points to has under two names, and that decoding would turn into copies.
// A description has the form "State.Current and State.Party".
func (f Form) Aliases(v any) []string {
	s := search{rows: math.MaxInt, left: math.MaxInt}
	return s.run(reflect.ValueOf(v), f.node)
}

// SampleAliases is like Aliases, but takes at most about a millisecond, because it visits only some rows of a large state.
// visited is the number of values that it has looked at.
func (f Form) SampleAliases(v any) (found []string, visited int) {
	s := search{rows: sampleRows, left: sampleValues}
	found = s.run(reflect.ValueOf(v), f.node)
	return found, sampleValues - s.left
}

// refers reports whether the saved part of a value may refer to other memory.
func refers(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Map, reflect.Interface:
		return true
	case reflect.Array:
		return refers(t.Elem())
	case reflect.Struct:
		if classOf(t) != record || isHistory(t) {
			return len(collectionsIn(t)) > 0
		}
		for f := range t.Fields() {
			if _, _, saved := fieldOf(f, nil); saved && refers(f.Type) {
				return true
			}
		}
	}
	return false
}

// isHistory reports whether t is a rooms.History. Its values are never changed, so copies are as good.
func isHistory(t reflect.Type) bool {
	return t.PkgPath() == "github.com/limpet-games/limpet/rooms" && strings.HasPrefix(t.Name(), "History[")
}

// search collects the memory that a state refers to.
type search struct {
	rows, left int  // limits of a collection, and of all further values
	writable   bool // it collects all that a write can reach, and not only what is saved
	regions    []region
	entered    map[place]bool
	routes     map[route]*route
}

// region is the target of a pointer, the elements of a slice, or the first byte of a map.
type region struct {
	from, to uintptr
	holds    reflect.Type // once or repeatedly
	route    *route
}

// route leads from the state to a field, through any rows. nil is the state itself.
type route struct {
	parent *route
	owner  *node
	field  *field
}

func (r *route) String() string {
	var steps []string
	for ; r != nil; r = r.parent {
		steps = append(steps, pathOf(r.owner.t, r.field.index))
	}
	return (&fault{steps: steps}).path()
}

func (s *search) collect(state reflect.Value, n *node) {
	s.entered, s.routes = map[place]bool{}, map[route]*route{}
	s.add(state.Pointer(), 1, n.t, nil)
	s.value(state.Elem(), n, nil)
}

func (s *search) run(state reflect.Value, n *node) (found []string) {
	if !n.refers {
		return nil
	}
	s.collect(state, n)
	if len(s.regions) > sampleValues && !overlap(s.regions) {
		return nil
	}
	slices.SortFunc(s.regions, func(a, b region) int { return cmp.Or(cmp.Compare(a.from, b.from), cmp.Compare(b.to, a.to)) })
	var outer region
	described := map[[2]*route]bool{}
	for _, r := range s.regions {
		if pair := [2]*route{outer.route, r.route}; r.from < outer.to && !described[pair] {
			described[pair] = true
			if text := outer.describe(r); !slices.Contains(found, text) {
				found = append(found, text)
			}
		}
		if r.to > outer.to {
			outer = r
		}
	}
	slices.Sort(found)
	return found[:min(len(found), maxAliases)]
}

// overlap reports whether two regions share a byte. For many regions, that is several times faster than sorting them.
func overlap(regions []region) bool {
	const pageBytes = 8 << 10
	pages := map[uintptr]*[pageBytes / 64]uint64{} // a bit for each byte
	for _, r := range regions {
		for at := r.from; at < r.to; {
			page := pages[at/pageBytes]
			if page == nil {
				page = new([pageBytes / 64]uint64)
				pages[at/pageBytes] = page
			}
			n := min(r.to-at, 64-at%64)
			word, bits := &page[at%pageBytes/64], (uint64(1)<<n-1)<<(at%64)
			if *word&bits != 0 {
				return true
			}
			*word, at = *word|bits, at+n
		}
	}
	return false
}

// describe names r and a region that begins within it.
func (r region) describe(inner region) string {
	a, b := r.route.String(), inner.route.String()
	for t, at := r.holds, inner.from-r.from; t != inner.holds && t.Kind() == reflect.Struct; {
		at %= t.Size()
		fields := slices.Collect(t.Fields())
		i := slices.IndexFunc(fields, func(f reflect.StructField) bool { return f.Offset <= at && at < f.Offset+f.Type.Size() })
		if i < 0 {
			break
		}
		a, t, at = a+"."+fields[i].Name, fields[i].Type, at-fields[i].Offset
	}
	if a == b {
		return "two rows of " + a
	}
	return min(a, b) + " and " + max(a, b)
}

func (s *search) add(at uintptr, count int, t reflect.Type, to *route) {
	if size := uintptr(count) * t.Size(); size > 0 {
		if len(s.regions) == cap(s.regions) { // append would copy a large list many times
			s.regions = slices.Grow(s.regions, len(s.regions))
		}
		s.regions = append(s.regions, region{at, at + size, t, to})
	}
}

// enter reports whether this is the first visit of a place. A state may have cycles.
func (s *search) enter(p place) bool {
	had := len(s.entered)
	s.entered[p] = true
	return len(s.entered) > had
}

func (s *search) value(v reflect.Value, n *node, at *route) {
	if !n.refers || s.left == 0 {
		return
	}
	s.left--
	switch v.Kind() {
	case reflect.Interface:
		if !v.IsNil() {
			s.value(v.Elem(), nodeOf(v.Elem().Type()), at)
		}
	case reflect.Pointer:
		if n.class == pointer && !v.IsNil() && s.enter(place{v.Pointer(), 0, n.id}) {
			s.add(v.Pointer(), 1, n.elem.t, at)
			s.value(v.Elem(), n.elem, at)
		}
	case reflect.Slice:
		s.addCollection(v, at)
		if n.class == list && n.elem.refers && v.Len() > 0 && s.enter(place{v.Pointer(), v.Len(), n.id}) {
			s.list(v, n, at)
		}
	case reflect.Array:
		if n.class == list {
			s.list(v, n, at)
		}
	case reflect.Map:
		s.addCollection(v, at)
		if n.class == table && (n.key.refers || n.elem.refers) && v.Len() > 0 && s.enter(place{v.Pointer(), 0, n.id}) {
			s.table(v, n, at)
		}
	case reflect.Struct:
		if n.class == record && !isHistory(n.t) {
			s.record(v, n, at)
		} else if s.writable {
			for _, index := range collectionsIn(n.t) {
				s.addCollection(v.FieldByIndex(index), at)
			}
		}
	}
}

// addCollection adds the memory of a slice or a map.
func (s *search) addCollection(v reflect.Value, at *route) {
	switch {
	case v.IsNil():
	case v.Kind() == reflect.Map:
		s.add(v.Pointer(), 1, reflect.TypeFor[byte](), at)
	case s.writable: // append uses the capacity
		s.add(v.Pointer(), v.Cap(), v.Type().Elem(), at)
	default:
		s.add(v.Pointer(), v.Len(), v.Type().Elem(), at)
	}
}

func (s *search) list(v reflect.Value, n *node, at *route) {
	first := 0
	if v.Len() > s.rows {
		first = rand.IntN(v.Len())
	}
	for i := range min(v.Len(), s.rows) {
		s.value(v.Index((first+i)%v.Len()), n.elem, at)
	}
}

func (s *search) table(v reflect.Value, n *node, at *route) {
	here := n.entries.Get().(*entry)
	for it, rows := v.MapRange(), 0; rows < s.rows && it.Next(); rows++ {
		here.key.SetIterKey(it)
		here.elem.SetIterValue(it)
		s.value(here.key, n.key, at)
		s.value(here.elem, n.elem, at)
	}
	here.key.SetZero()
	here.elem.SetZero()
	n.entries.Put(here)
}

func (s *search) record(v reflect.Value, n *node, at *route) {
	for i := range n.embedded { // these pointers have no marks
		f := &n.embedded[i]
		if p, ok := valueAt(v, f.index); ok && !p.IsNil() {
			s.add(p.Pointer(), 1, p.Type().Elem(), s.follow(at, n, f))
		}
	}
	for i := range n.fields {
		f := &n.fields[i]
		if !f.node.refers {
			continue
		}
		if fv, ok := valueAt(v, f.index); ok {
			s.value(fv, f.node, s.follow(at, n, f))
		}
	}
}

// follow extends a route by a field. All rows of a collection share the result.
func (s *search) follow(parent *route, owner *node, f *field) *route {
	r := route{parent, owner, f}
	known := s.routes[r]
	if known == nil {
		known = new(r)
		s.routes[r] = known
	}
	return known
}
