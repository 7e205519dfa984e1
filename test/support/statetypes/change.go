package statetypes

import (
	"math"
	"reflect"
	"strings"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// Values that fit their forms come first in each list, and are drawn more often.
var (
	texts  = []string{"", "a", "b", "1", "ab", "\xff", "a\xffb\xfe", "é", "\ufeff日本", "__proto__", strings.Repeat("x", 300)}
	floats = []float64{0, 1, -1, 0.5, 1.0 / 64, 1.03, -7.3, 1e3, math.Copysign(0, -1), 1e300, math.Inf(-1), math.NaN()}
	ints   = []int64{0, 1, -1, 2, 3, 63, 64, -65, 127, 1 << 30, 1<<53 - 1, -1<<53 + 1, 1 << 53, math.MaxInt64, math.MinInt64}
	times  = []time.Time{{}, time.UnixMilli(1), time.UnixMilli(1_700_000_000_000).Add(time.Microsecond), time.UnixMilli(-5), time.Unix(1<<50, 0)}
)

// mostly draws from the first n values, and at times from all.
func mostly[T any](pick Pick, n int, of []T) T {
	if pick(4) == 3 {
		n = len(of)
	}
	return of[pick(n)]
}

// Change mutates some of a value.
func (pick Pick) Change(v reflect.Value) { changer{Pick: pick}.change(v) }

// Inflate is Change, but half of the texts that it sets are long.
func (pick Pick) Inflate(v reflect.Value, long string) { changer{Pick: pick, long: long}.change(v) }

type changer struct {
	Pick
	long string
	maps int // around the value, within its field; one big key in a third would make all its keys strings
}

func (c changer) change(v reflect.Value) {
	pick := c.Pick
	if v.Type() == timeType {
		v.Set(reflect.ValueOf(mostly(pick, 4, times)))
		return
	}
	switch v.Kind() {
	case reflect.Bool:
		v.SetBool(pick(2) == 0)
	case reflect.String:
		if v.SetString(one(pick, texts...)); c.long != "" && pick(2) == 0 {
			v.SetString(c.long)
		}
	case reflect.Float32, reflect.Float64:
		v.SetFloat(mostly(pick, 9, floats))
	case reflect.Struct:
		for i := range v.NumField() {
			if f := v.Type().Field(i); f.Name == "Key" && pick(8) == 7 {
				changer{Pick: pick}.key(v.Field(i))
			} else if f.Name != "Key" && pick(2) == 0 {
				changer{Pick: pick, long: c.long}.change(v.Field(i))
			}
		}
	case reflect.Pointer:
		if v.IsNil() || pick(4) == 0 {
			v.Set(reflect.New(v.Type().Elem()))
			c.newKey(v.Elem())
		} else if pick(4) == 0 {
			v.SetZero()
			return
		}
		c.change(v.Elem())
	case reflect.Array:
		if n := v.Len(); n > 1 && pick(4) == 0 {
			reflect.Swapper(v.Slice(0, n).Interface())(pick(n), pick(n))
		} else if n > 0 {
			c.change(v.Index(pick(n)))
		}
	case reflect.Slice:
		c.slice(v)
	case reflect.Map:
		c.entry(v)
	default:
		setInteger(v, mostly(pick, 11, ints))
	}
}

func setInteger(v reflect.Value, n int64) {
	if unused := 64 - v.Type().Bits(); v.CanInt() {
		v.SetInt(n << unused >> unused)
	} else {
		v.SetUint(uint64(n) << unused >> unused)
	}
}

// key draws one of few keys, so that rows come back.
func (c changer) key(k reflect.Value) {
	switch n := c.Pick(6); {
	case k.Kind() == reflect.String:
		k.SetString([]string{"", "a", "b", "é", "__proto__", "1"}[n])
	case k.Type() == reflect.TypeFor[time.Duration]():
		k.SetInt(int64(n) * int64(time.Millisecond))
	case k.Type() == reflect.TypeFor[rooms.MemberID]():
		k.SetUint(uint64(n%2 + 1))
	case n > 3 && k.Type().Bits() == 64 && c.maps < 2:
		setInteger(k, 76561197960000000+int64(n))
	case k.CanInt():
		k.SetInt(int64(n) - 2)
	default:
		k.SetUint(uint64(n))
	}
}

func (c changer) newKey(row reflect.Value) {
	if hasKey(row.Type()) {
		changer{Pick: c.Pick}.key(row.FieldByName("Key"))
	}
}

func (c changer) entry(m reflect.Value) {
	if m.IsNil() {
		m.Set(reflect.MakeMap(m.Type()))
	}
	k := reflect.New(m.Type().Key()).Elem()
	c.key(k)
	x := reflect.New(m.Type().Elem()).Elem()
	if old := m.MapIndex(k); old.IsValid() && c.Pick(3) == 0 {
		m.SetMapIndex(k, reflect.Value{})
		return
	} else if old.IsValid() {
		x.Set(old)
	}
	c.maps++
	c.change(x)
	m.SetMapIndex(k, x)
}

func (c changer) slice(v reflect.Value) {
	pick, n := c.Pick, v.Len()
	switch op := pick(5); {
	case op == 0 && n > 0:
		i := pick(n)
		v.Set(reflect.AppendSlice(v.Slice(0, i), v.Slice(i+1, n)))
	case op == 1 && n > 1:
		reflect.Swapper(v.Interface())(pick(n), pick(n))
	case op == 2 && n > 0:
		c.change(v.Index(pick(n)))
	default:
		x := reflect.New(v.Type().Elem()).Elem()
		c.newKey(x)
		c.change(x)
		i := pick(n + 1)
		all := reflect.Append(reflect.AppendSlice(reflect.MakeSlice(v.Type(), 0, n+1), v.Slice(0, i)), x)
		v.Set(reflect.AppendSlice(all, v.Slice(i, n)))
	}
}
