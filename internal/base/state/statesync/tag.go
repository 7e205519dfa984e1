package statesync

import (
	"fmt"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// tag is a parsed "share" struct tag.
type tag struct {
	per   float64 // quantization steps per unit; 0 if unset
	text  bool
	bytes bool // a list of a named uint8 is sent as bytes
	marks byte
	every time.Duration // between the updates of a rare field; 0 if unset

	textKeys        bool // integer map keys are sent as strings
	sparse, compact bool // nil rows of a keyed list are null, or are skipped
	marked          bool // the game marks the rows that change

	audience string // "all", "own" or "near"; "" to go by the type
	role     string // "applied" or "connected"; "" to go by the type
}

var none tag

// maxPer is the finest precision, 1/maxPer.
const maxPer = 1 << 30

var (
	quoted = regexp.MustCompile(`"(\\.|[^"\\])*"`)
	share  = regexp.MustCompile(`(?i)(^|[\s,;])share\b`)
)

// misspelt reports whether a tag contains a malformed share key, as in
// `share:-` or `json:"id",share:"-"`. Ignoring it could expose a hidden field.
func misspelt(t reflect.StructTag) bool {
	return share.MatchString(quoted.ReplaceAllString(string(t), ""))
}

func parseTag(text, path string) (tag, error) {
	var t tag
	if text == "" {
		return t, nil
	}
	for word := range strings.SplitSeq(text, ",") {
		switch steps, fraction := strings.CutPrefix(word, "1/"); {
		case fraction:
			n, err := strconv.Atoi(steps)
			if err != nil || n < 1 || n > maxPer {
				return t, fmt.Errorf("%s has the precision %q: write 1/N, with N from 1 to %d", path, word, maxPer)
			}
			t.per = float64(n)
		case strings.HasPrefix(word, "every="):
			var err error
			if t.every, err = parseEvery(word[len("every="):], path); err != nil {
				return t, err
			}
		case word == "smooth":
			t.marks |= markSmooth
		case word == "key":
			t.marks |= markKey
		case word == "text":
			t.text = true
		case word == "bytes":
			t.bytes = true
		case word == "textkeys":
			t.textKeys = true
		case word == "sparse":
			t.sparse = true
		case word == "compact":
			t.compact = true
		case word == "marked":
			t.marked = true
		case isDeclaration(word):
			if err := t.declare(word, path); err != nil {
				return t, err
			}
		default:
			return t, fmt.Errorf("%s has the tag share:%q, with the unknown option %q: "+
				"the options are 1/N, smooth, key, text, textkeys, bytes, sparse, compact, marked, every=INTERVAL, all, own, near, applied and connected, or a single -", path, text, word)
		}
	}
	return t, nil
}

// check returns an error if the tag does not apply to the value's type.
func (t tag) check(f *form) error {
	isFloat := f.source == fromFloat64 || f.source == fromFloat32
	switch {
	case t.per > 0 && !isFloat:
		return fmt.Errorf("%s has a precision, which applies only to floats: drop 1/%.0f", f.path, t.per)
	case t.text && !f.digits:
		return fmt.Errorf("%s is tagged text, which applies only to integers: drop text", f.path)
	}
	return t.checkRole(f)
}

// checkMarks returns an error if the tag's marks do not apply to the field.
func (t tag) checkMarks(f *form) error {
	isFloat := f.source == fromFloat64 || f.source == fromFloat32
	switch {
	case t.marks&markSmooth != 0 && !f.isNumber():
		return fmt.Errorf("%s cannot be smooth, because only numbers and vectors are interpolated: drop smooth", f.path)
	case t.marks&markKey != 0 && f.kind != kindText && (f.kind != kindNumber || isFloat):
		return fmt.Errorf("%s cannot be a key: keys must be strings or integers", f.path)
	}
	return nil
}
