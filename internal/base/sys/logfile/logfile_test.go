package logfile

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func create(t testing.TB) (prefix string, w *Writer) {
	prefix = filepath.Join(t.TempDir(), "log")
	w, err := Create(prefix, 7, 0o600)
	must(t, err)
	t.Cleanup(func() { must(t, w.Close()) })
	return prefix, w
}

// contentOf returns the data of batch n. Some end with a sector, and some are large.
func contentOf(n uint64) []byte {
	sizes := []int{0, 1, sectorSize - headerSize, sectorSize - headerSize + 1, 5000, 30, 2 * largeBatch}
	return bytes.Repeat([]byte{byte(n)}, sizes[n%uint64(len(sizes))])
}

func numbers(t *testing.T, prefix string, c *Cursor) (all []uint64) {
	r := NewReader(prefix)
	defer r.Close()
	must(t, r.Open())
	batches, err := r.Read(c)
	must(t, err)
	for _, b := range batches {
		if all = append(all, b.Number); !bytes.Equal(b.Data, contentOf(b.Number)) {
			t.Errorf("batch %d has other data", b.Number)
		}
	}
	return all
}

func TestReaderFollowsTheWriter(t *testing.T) {
	const batches = 100
	prefix, w := create(t)
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() {
		for n := uint64(1); n <= batches; n++ {
			if n%40 == 0 {
				if err := w.Rotate(); err != nil {
					t.Error(err)
				}
			}
			if got, err := w.Append(contentOf(n)); got != n || err != nil {
				t.Errorf("batch %d gets number %d, %v", n, got, err)
			}
		}
	})
	for c, next := At(7, 1), uint64(1); next <= batches && !t.Failed(); {
		for _, n := range numbers(t, prefix, &c) {
			if n != next {
				t.Fatalf("batch %d in place of %d", n, next)
			}
			next++
		}
	}
	wg.Wait()
	if c := At(7, 80); len(numbers(t, prefix, &c)) != 21 {
		t.Error("the last file cannot be read alone")
	}
}

func TestSealedLogConfirmsNothing(t *testing.T) {
	prefix, w := create(t)
	_, err := w.Append(contentOf(1))
	must(t, errors.Join(err, Seal(prefix, 7), Seal(prefix, 7)))
	if _, err := w.Append(contentOf(2)); !errors.Is(err, ErrSealed) {
		t.Errorf("got %v", err)
	}
}

func TestDamageCostsOnlyItsBatch(t *testing.T) {
	prefix, w := create(t)
	var offsets []int64
	for n := range uint64(4) {
		offsets = append(offsets, w.offset)
		_, err := w.Append(contentOf(n + 1))
		must(t, err)
	}
	path := Name{prefix, 7, 1}.Path()
	data, err := os.ReadFile(path)
	must(t, err)
	for i, offset := range offsets {
		for _, at := range []int64{0, 8, 16, 24, 28, headerSize} {
			damaged := slices.Clone(data)
			damaged[offset+at] ^= 1
			must(t, os.WriteFile(path, damaged, 0o600))
			c, want := At(7, 1), slices.Delete([]uint64{1, 2, 3, 4}, i, i+1)
			if got := numbers(t, prefix, &c); !slices.Equal(got, want) {
				t.Errorf("byte %d of batch %d: got %v", at, i+1, got)
			}
		}
	}
	must(t, os.WriteFile(Name{prefix, 8, 1}.Path(), data, 0o600))
	if c := At(8, 1); len(numbers(t, prefix, &c)) > 0 {
		t.Error("the batches of another log count")
	}
}

func TestListIgnoresOtherFiles(t *testing.T) {
	prefix, _ := create(t)
	for _, suffix := range []string{"-7-10", "-7-9", "-7-9.bak", "-7", "s-7-1"} {
		must(t, os.WriteFile(prefix+suffix, nil, 0o600))
	}
	names, err := List(prefix)
	if want := []Name{{prefix, 7, 0}, {prefix, 7, 1}, {prefix, 7, 9}, {prefix, 7, 10}}; err != nil || fmt.Sprint(names) != fmt.Sprint(want) {
		t.Errorf("got %v, %v", names, err)
	}
}

func BenchmarkAppend(b *testing.B) {
	_, w := create(b)
	data := make([]byte, 200)
	for b.Loop() {
		_, err := w.Append(data)
		must(b, err)
	}
}
