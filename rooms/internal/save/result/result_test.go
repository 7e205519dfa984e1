package result

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

func deltaBytes(t testing.TB, old, new []byte) int {
	t.Helper()
	delta := appendDelta(nil, old, new, maxSection)
	p, err := parseDelta(delta, len(old))
	if err != nil {
		t.Fatal(err)
	}
	if got := p.apply(old); !bytes.Equal(got, new) {
		t.Fatalf("%.99q to %.99q gives %.99q, %v", old, new, got, err)
	}
	return len(delta)
}

// row looks like all others, but for its key.
func row(i int) string { return fmt.Sprint("user-", i, strings.Repeat("dGold\x00eLevel\x01", 12)) }

func TestDeltaFollowsTheChange(t *testing.T) {
	for name, change := range map[string]func(rows []string, at int) []string{
		"edit":       func(r []string, at int) []string { r[at] += "x"; return r },
		"insert":     func(r []string, at int) []string { return slices.Insert(r, at, row(-at)) },
		"delete":     func(r []string, at int) []string { return slices.Delete(r, at, at+1) },
		"capped log": func(r []string, at int) []string { return append(r[1:], row(-at)) },
		"move": func(r []string, at int) []string {
			x := r[at]
			return slices.Insert(slices.Delete(r, at, at+1), at/3, x)
		},
	} {
		for _, n := range []int{100, 10_000} {
			for _, changes := range []int{1, 20} {
				rng, rows := rand.New(rand.NewPCG(1, uint64(n))), make([]string, n)
				for i := range rows {
					rows[i] = row(i)
				}
				old := "1" + strings.Join(rows, "") + "1"
				for range changes {
					rows = change(rows, rng.IntN(len(rows)))
				}
				if size := deltaBytes(t, []byte(old), []byte("22"+strings.Join(rows, "")+"22")); size > 2*changes*len(row(0)) {
					t.Errorf("%s, %d times in %d rows of %d bytes: delta of %d bytes", name, changes, n, len(row(0)), size)
				}
			}
		}
	}
}

// moving returns rows whose positions differ in every call, and now and then in their length.
func moving(rng *rand.Rand, rows int) (b []byte) {
	for i := range rows {
		b = fmt.Appendf(b, "aX%xaY%xbID%xfHealth100", rng.Uint32(), rng.Uint32(), uint32(i)*2654435761)
	}
	return b
}

func TestDeltaOfMovingRows(t *testing.T) {
	const rows, changed, overhead = 500, 18, 7 // bytes per row
	rng := rand.New(rand.NewPCG(1, 2))
	if size := deltaBytes(t, moving(rng, rows), moving(rng, rows)); size > rows*(changed+overhead) {
		t.Errorf("%d bytes per row", size/rows)
	}
}

// tiles returns a map with few kinds of tiles, in which every search has many near misses.
func tiles(rng *rand.Rand, n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(rng.IntN(16))
	}
	return b
}

func TestRewriteIsSearchedOnlyAFewTimes(t *testing.T) {
	const size = 4_000_000
	rng := rand.New(rand.NewPCG(1, 2))
	old, new := tiles(rng, size), tiles(rng, size)
	d := differ{old: old, new: new}
	if d.run(maxSection); d.searched > 10*size {
		t.Errorf("searched %d bytes", d.searched)
	}
	d = differ{old: old, new: new}
	if d.run(size / 100); d.byWalks > size/10 {
		t.Errorf("searched %d bytes for a delta that is discarded", d.byWalks)
	}
}

func TestDeltaFindsTheRowsAfterARewrite(t *testing.T) {
	const size = 1_000_000
	rng := rand.New(rand.NewPCG(1, 2))
	rows := moving(rng, 20_000)
	old := slices.Concat(tiles(rng, size), rows, []byte("1"))
	new := slices.Concat(tiles(rng, size+5000), rows, tiles(rng, 3000))
	if got := deltaBytes(t, old, new); got > size+20_000 {
		t.Errorf("delta of %d bytes", got)
	}
}

func BenchmarkDelta(b *testing.B) {
	rng := rand.New(rand.NewPCG(1, 2))
	for name, pair := range map[string][2][]byte{
		"rewrite": {tiles(rng, 4_000_000), tiles(rng, 4_000_000)},
		"moving":  {moving(rng, 20_000), moving(rng, 20_000)},
	} {
		b.Run(name, func(b *testing.B) {
			var delta []byte
			for b.Loop() {
				delta = appendDelta(delta[:0], pair[0], pair[1], maxSection)
			}
			b.ReportMetric(float64(len(delta)), "bytes")
		})
	}
}

func TestDeltaOfRandomEdits(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	text := func(n int) []byte {
		b, letters := make([]byte, rng.IntN(n)), 1+rng.IntN(5)
		for i := range b {
			b[i] = byte(rng.IntN(letters))
		}
		return b
	}
	for range 3000 {
		old := text(3000)
		edited := slices.Clone(old)
		for range rng.IntN(9) {
			i := rng.IntN(len(edited) + 1)
			edited = slices.Replace(edited, i, min(i+rng.IntN(200), len(edited)), text(200)...)
		}
		deltaBytes(t, old, edited)
	}
}

// {0: 1, 16: [1, 2], 13: "the room's state"}
var body = []byte("\xa3\x00\x01\x10\x82\x01\x02\x0d\x70the room's state")

func TestResultsFitOnlyTheirCheckpoint(t *testing.T) {
	r, err := Resume(body, 0, 0)
	if err != nil {
		t.Fatal(err)
	}
	r.Added(Log)
	if n := r.Lacks(Log, 2); n != 1 {
		t.Fatalf("lacks %d items", n)
	}
	next, _ := r.Append(nil, &Room{Version: 7, Sections: [sections][]byte{r.Section(Runtime), []byte("\x70the room's stage")},
		Lengths: [queues]int{Log: 2}, Tails: [queues][]byte{Log: {0x81, 3}}})
	for from, want := range map[string]string{
		string(body): "\xa3\x00\x01\x10\x82\x02\x03\x0d\x70the room's stage",
		strings.Replace(string(body), "room", "roof", 1): "",
	} {
		c, _ := NewChain([]byte(from), 0)
		if err := c.Apply(next); err != nil || c.Version != 7 {
			t.Fatal(c.Version, err)
		}
		if got, err := c.Body(); string(got) != want || (err != nil) != (want == "") {
			t.Errorf("%q becomes %q, %v", from, got, err)
		}
	}
}

func FuzzChain(f *testing.F) {
	whole, _ := Of(body, 1, 0)
	f.Add(body, whole)
	f.Fuzz(func(t *testing.T, body, result []byte) {
		deltaBytes(t, body, result)
		if c, err := NewChain(body, 0); err == nil && c.Apply(result) == nil {
			_, _ = c.Body() // it must not panic
		}
	})
}

func TestCombinedPatchesEqualOneAfterAnother(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	random := func(n int) []byte {
		b := make([]byte, n)
		for i := range b {
			b[i] = byte(r.Uint32())
		}
		return b
	}
	for range 200 {
		first := random(r.IntN(3000))
		last := first
		var patches []patch
		for range 1 + r.IntN(40) {
			next := slices.Clone(last)
			for range r.IntN(4) {
				at := r.IntN(len(next) + 1)
				next = slices.Replace(next, at, min(at+r.IntN(200), len(next)), random(r.IntN(200))...)
			}
			p, err := parseDelta(appendDelta(nil, last, next, maxSection), len(last))
			if err != nil {
				t.Fatal(err)
			}
			patches, last = append(patches, p), next
		}
		if !bytes.Equal(combine(patches).apply(first), last) {
			t.Fatalf("%d patches lead to another section", len(patches))
		}
	}
}
