package topk

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestSelectionEqualsASortedList(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for n := range 40 {
		for most := range 12 {
			all, f := rng.Perm(n), New(most, cmp.Compare[int])
			for _, v := range all {
				f.Add(v)
			}
			slices.Sort(all)
			if got, more := f.Sorted(); !slices.Equal(got, all[:min(n, most)]) || more != (n > most) {
				t.Errorf("the first %d of %d: %v, more: %t", most, n, got, more)
			}
		}
	}
}
