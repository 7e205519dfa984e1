package mirror

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"testing"
	"unsafe"
)

// TestFollowersMissNothing lets a leader scan, check, pause and be replaced at random, while rows change and change back.
func TestFollowersMissNothing(t *testing.T) {
	for seed := range uint64(40) {
		rng := rand.New(rand.NewPCG(seed, 1))
		rows := map[int]*row{}
		p, shape := unsafe.Pointer(&rows), NewShape(reflect.TypeOf(rows), Rules{})
		leaderShape := shape
		if seed%4 == 0 {
			leaderShape = NewShape(reflect.TypeOf(rows), skipHidden)
		}
		leader, f := New(leaderShape), NewFollower(shape)
		text := func(r *row) string { return fmt.Sprint(r.N, r.Props, *r.Hidden) }
		got, saved := map[int]string{}, 0
		for now := Moment(1); now < 300; now++ {
			var keys []Key
			for range rng.IntN(3) {
				k := rng.IntN(3)
				if rng.IntN(3) == 0 {
					k = rng.IntN(60)
				}
				switch r, op := rows[k], rng.IntN(8); {
				case r == nil:
					rows[k] = &row{Props: map[string]int{"a": 0}, Hidden: new(int)}
				case op == 0:
					delete(rows, k)
				case op == 1:
					*r.Hidden ^= 1
				case op < 5:
					r.N ^= 1
				default:
					r.Props["a"] ^= 1
				}
				keys = append(keys, Key{Number: uint64(k)})
			}
			switch op := rng.IntN(20); {
			case op == 0:
				leader = New(leaderShape)
			case op == 1:
				leader.Check(p, keys)
			case op > 6:
				f.Hear(leader, leader.Scan(p), now)
			}
			if rng.IntN(4) == 0 {
				continue
			}
			changes, scanned := f.Scan(p, now)
			for _, c := range changes {
				if delete(got, int(c.Key.Number)); !c.Gone {
					got[int(c.Key.Number)] = text((*row)(c.Row))
				}
			}
			if !maps.EqualFunc(got, rows, func(s string, r *row) bool { return s == text(r) }) {
				t.Fatalf("seed %d, moment %d: the follower has missed a change", seed, now)
			}
			if !scanned {
				saved++
			}
		}
		if (saved > 50) != (leaderShape == shape) {
			t.Errorf("seed %d: the leader has saved %d scans", seed, saved)
		}
	}
}
