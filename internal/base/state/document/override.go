package document

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
)

// Override is a value in which a document differs from its defaults. It is stored, so its fields keep their names.
type Override struct {
	Path  Path   // only keys, because a list is one value; never empty
	Value string // JSON, or "" if the key is removed
}

// Overrides returns what leads from the object defaults to the object doc. It also keeps those of earlier that doc still agrees
// with, although they have come to equal their defaults.
func Overrides(defaults, doc any, earlier []Override) []Override {
	all := appendOverrides(nil, nil, defaults, doc)
	for _, o := range earlier {
		if v, err := o.value(); err == nil && Equal(v, o.Path.find(doc)) && Equal(v, o.Path.find(defaults)) {
			all = append(all, o)
		}
	}
	slices.SortFunc(all, func(a, b Override) int { return slices.Compare(a.Path, b.Path) })
	return all
}

func appendOverrides(all []Override, p Path, defaults, doc any) []Override {
	switch {
	case isObjectOrNull(defaults) && isObject(doc):
		for _, key := range keysOf(defaults, doc) {
			all = appendOverrides(all, append(p, key), at(defaults, key), at(doc, key))
		}
	case doc == (absent{}):
		all = append(all, Override{Path: slices.Clone(p)})
	case !Equal(defaults, doc):
		all = append(all, Override{slices.Clone(p), string(Encode(doc))})
	}
	return all
}

// find returns the value at p, or absent{}.
func (p Path) find(doc any) any {
	for _, step := range p {
		doc = at(doc, step)
	}
	return doc
}

func (o Override) value() (any, error) {
	if o.Value == "" {
		return absent{}, nil
	}
	if _, err := strconv.ParseInt(o.Value, 10, 64); err == nil { // most are, and a decoder for each would take longer than all else
		return json.Number(o.Value), nil
	}
	return Parse([]byte(o.Value))
}

// Apply changes the object doc. It returns ErrMissing if the value's parent is gone, unless that removes the value too.
func (o Override) Apply(doc any) error {
	v, err := o.value()
	if err != nil || len(o.Path) == 0 {
		return fmt.Errorf("invalid value %.80q for the field %q", o.Value, o.Path)
	}
	steps, key := o.Path[:len(o.Path)-1], o.Path[len(o.Path)-1]
	parent := steps.find(doc)
	object, isObject := parent.(map[string]any)
	switch {
	case v == (absent{}):
		delete(object, key)
	case isObject:
		object[key] = v
	case parent == nil && len(steps) > 0: // a nil map
		return Override{steps, string(Encode(map[string]any{key: v}))}.Apply(doc)
	default:
		return ErrMissing
	}
	return nil
}

// HasPlaceIn reports whether doc has the value's key, or needs none.
func (o Override) HasPlaceIn(doc any) bool { return o.Value == "" || o.Path.find(doc) != absent{} }
