package codec

import (
	"bytes"
	"slices"
)

// Differences returns the paths, as in Restore, of the fields in which two states differ. f must have encoded both. Values
// without data are equal, such as a nil map and an empty one.
func (f Form) Differences(a, b []byte) (paths []string) {
	x := decoder{b: a, lost: func(path string) {
		if !slices.Contains(paths, path) {
			paths = append(paths, path)
		}
	}}
	x.compare(&decoder{b: b}, f.node)
	return paths
}

// item reads the next item, and returns its encoding.
func (d *decoder) item() []byte {
	at := d.off
	d.off = d.end()
	return d.b[at:d.off]
}

// compare reads the next item of both decoders, and reports their differences as lost.
func (d *decoder) compare(other *decoder, n *node) {
	a, b := d.item(), other.item()
	if bytes.Equal(a, b) {
		return
	}
	for depth := 0; n.class == pointer && depth < maxSteps; depth++ { // a type can point to itself
		n = n.elem
	}
	x, y := decoder{b: a, lost: d.lost, path: d.path}, decoder{b: b}
	if !x.compareParts(&y, n) && (HasData(a) || HasData(b)) {
		d.lose("")
	}
}

// compareParts compares two lists, maps or structs part by part. It returns false if they do not have the same parts.
func (d *decoder) compareParts(other *decoder, n *node) bool {
	kind, length := d.head()
	if otherKind, otherLength := other.head(); kind != otherKind || length != otherLength {
		return false
	}
	isList, hasKeys := kind == isArray && n.class == list, kind == isMap && (n.class == table || n.class == record)
	if !isList && !hasKeys {
		return false
	}
	for range length {
		key := decoder{b: d.b, off: d.off}
		if hasKeys && !bytes.Equal(d.item(), other.item()) {
			return false
		}
		if n.class != record {
			d.compare(other, n.elem)
			continue
		}
		i, _ := key.fieldOf(n)
		if i < 0 {
			return false
		}
		d.path = append(d.path, &n.fields[i])
		d.compare(other, n.fields[i].node)
		d.path = d.path[:len(d.path)-1]
	}
	return true
}
