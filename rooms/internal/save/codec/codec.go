// Package codec encodes a game's state as CBOR and decodes it again without
// loss.
//
// The encoding and struct tags are those of github.com/fxamacker/cbor, so
// builds that use only that library can read the result. Separate [Marks]
// record what CBOR cannot express: zero values that a tag would omit, the
// dynamic types of interface values, pointers to nil, and time zones. A value
// that would not survive a round trip causes an error that names its field.
package codec

import (
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"

	"github.com/fxamacker/cbor/v2"
)

// Encoding and Decoding are the CBOR modes for all saved room data. Encoding is
// deterministic, and decoding validates the data before it allocates memory.
// The store limits the size of a checkpoint.
var (
	Encoding = must(func() (cbor.UserBufferEncMode, error) {
		o := cbor.CoreDetEncOptions()
		o.Time = cbor.TimeRFC3339Nano
		return o.UserBufferEncMode()
	}())
	Decoding = must(cbor.DecOptions{
		MaxArrayElements: math.MaxInt32,
		MaxMapPairs:      math.MaxInt32,
		MaxNestedLevels:  math.MaxUint16,
		UTF8:             cbor.UTF8DecodeInvalid,
	}.DecMode())
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// Form encodes and decodes states of one type.
type Form struct {
	node  *node
	types names
}

// FormOf returns the Form for the value that state points to. The Form also
// knows the dynamic types that the state currently holds in interfaces.
func FormOf(state any) Form {
	v := reflect.ValueOf(state).Elem()
	f := Form{node: nodeOf(v.Type())}
	f.types = f.node.allNames()
	if f.node.open {
		f.types = f.types.with(v)
	}
	return f
}

// fault is an error for a value within a state.
type fault struct {
	steps []string // path to the value, in reverse order
	err   error
}

// maxSteps is the number of steps that an error shows at each end of a long
// path.
const maxSteps = 8

// Error returns the value's path and the cause.
func (f *fault) Error() string { return fmt.Sprintf("%s: %v", f.path(), f.err) }

func (f *fault) path() string {
	steps := slices.Clone(f.steps)
	slices.Reverse(steps)
	if len(steps) > 2*maxSteps {
		steps = slices.Replace(steps, maxSteps, len(steps)-maxSteps, "...")
	}
	return "State" + strings.Join(steps, "")
}

// Unwrap returns the error without the path.
func (f *fault) Unwrap() error { return f.err }

// within prepends a step to an error's path.
func within(step string, err error) error {
	f, ok := err.(*fault)
	if !ok {
		f = &fault{err: err}
	}
	f.steps = append(f.steps, step)
	return f
}
