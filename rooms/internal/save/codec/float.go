package codec

import (
	"encoding/binary"
	"math"
)

// float encodes f in the shortest lossless form.
func (e *encoder) float(f float64) {
	if math.IsNaN(f) {
		e.b = append(e.b, isSimple|25, 0x7e, 0x00)
		return
	}
	short := float32(f)
	if float64(short) != f {
		e.b = binary.BigEndian.AppendUint64(append(e.b, isSimple|27), math.Float64bits(f))
		return
	}
	if half, ok := half(short); ok {
		e.b = binary.BigEndian.AppendUint16(append(e.b, isSimple|25), half)
		return
	}
	e.b = binary.BigEndian.AppendUint32(append(e.b, isSimple|26), math.Float32bits(short))
}

// half converts f, which must not be NaN, to half precision if that is
// lossless.
func half(f float32) (bits uint16, ok bool) {
	b := math.Float32bits(f)
	sign, exp, frac := uint16(b>>16&0x8000), int(b>>23&0xff)-127, b&(1<<23-1)
	switch {
	case b<<1 == 0:
		return sign, true
	case exp == 128:
		return sign | 0x7c00, true
	case exp >= -14 && exp <= 15 && frac&(1<<13-1) == 0:
		return sign | uint16(exp+15)<<10 | uint16(frac>>13), true
	case exp >= -24 && exp < -14: // subnormal
		frac |= 1 << 23
		if cut := -1 - exp; frac&(1<<cut-1) == 0 {
			return sign | uint16(frac>>cut), true
		}
	}
	return 0, false
}

// single converts a half-precision number to a float64.
func single(half uint16) float64 {
	exp, frac := int(half>>10&0x1f), float64(half&0x3ff)
	var f float64
	switch exp {
	case 0:
		f = math.Ldexp(frac, -24)
	case 0x1f:
		f = math.Inf(1)
		if frac != 0 {
			f = math.NaN()
		}
	default:
		f = math.Ldexp(frac+1024, exp-25)
	}
	if half&0x8000 != 0 {
		f = -f
	}
	return f
}
