package actor

import (
	"bytes"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/rooms/internal/mail"
)

// scramble gives the exported parts of v random values. It leaves one in sparse of them zero.
func scramble(v reflect.Value, r *rand.Rand, sparse int) {
	if r.IntN(sparse) == 0 {
		return
	}
	switch {
	case v.Kind() == reflect.Struct:
		for _, field := range v.Fields() {
			scramble(field, r, sparse)
		}
	case !v.CanSet():
	case v.Type() == reflect.TypeFor[rawState]():
		v.SetBytes([]byte{0x01})
	case v.CanInt():
		v.SetInt(int64(r.Uint64()) >> r.IntN(64))
	case v.CanUint():
		v.SetUint(r.Uint64() >> r.IntN(64))
	case v.CanFloat():
		v.SetFloat(r.NormFloat64())
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.Kind() == reflect.String:
		v.SetString(strings.Repeat("é", 20)[:2*r.IntN(20)])
	default:
		scrambleElements(v, r, sparse)
	}
}

func scrambleElements(v reflect.Value, r *rand.Rand, sparse int) {
	switch t := v.Type(); v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(t.Elem()))
		scramble(v.Elem(), r, sparse)
	case reflect.Slice, reflect.Array:
		if v.Kind() == reflect.Slice {
			v.Set(reflect.MakeSlice(t, r.IntN(4), 4))
		}
		for i := range v.Len() {
			scramble(v.Index(i), r, sparse)
		}
	case reflect.Map:
		v.Set(reflect.MakeMap(t))
		for range r.IntN(3) {
			key, elem := reflect.New(t.Key()).Elem(), reflect.New(t.Elem()).Elem()
			scramble(key, r, sparse)
			scramble(elem, r, sparse)
			v.SetMapIndex(key, elem)
		}
	}
}

func TestPlanEncodesCheckpointsAsTheLibraryDoes(t *testing.T) {
	for seed := range 2000 {
		s := new(saved)
		scramble(reflect.ValueOf(s).Elem(), rand.New(rand.NewPCG(uint64(seed), 0)), 2+seed%10)
		got, errGot := savedPlan.Append(nil, s)
		want, errWant := encMode.Marshal(s)
		if errGot != nil || errWant != nil || !bytes.Equal(got, want) {
			t.Fatalf("seed %d:\ngot  %x, %v\nwant %x, %v", seed, got, errGot, want, errWant)
		}
	}
}

// It would if a new field made it leave the whole checkpoint to the library.
func TestPlanDoesNotAllocate(t *testing.T) {
	s, b := &saved{Messages: &mail.Saved{Last: 1}, Live: new(savedLive), Presence: savedPresence{Known: true}}, make([]byte, 1024)
	allocations := testing.AllocsPerRun(10, func() {
		if _, err := savedPlan.Append(b[:0], s); err != nil {
			t.Fatal(err)
		}
	})
	if allocations > 0 {
		t.Errorf("%v allocations", allocations)
	}
}
