package socket

import (
	"slices"
	"syscall"
	"testing"
	"unsafe"
)

// BenchmarkWrite compares ways to write to many sockets in turn.
func BenchmarkWrite(b *testing.B) {
	each := func(write func(Transfer) (int, error)) func([]Transfer) {
		return func(batch []Transfer) {
			for i := range batch {
				batch[i].N, batch[i].Err = write(batch[i])
			}
		}
	}
	batcher, err := NewBatcher(1)
	if err != nil {
		b.Logf("io_uring makes a call for each: %v", err)
	}
	defer batcher.Close()
	for _, way := range []struct {
		name  string
		write func([]Transfer)
	}{
		{"io_uring", batcher.Write},
		{"send", each(func(t Transfer) (int, error) { return Write(t.FD, t.P) })},
		{"write", each(func(t Transfer) (int, error) {
			n, _, _ := syscall.RawSyscall(syscall.SYS_WRITE, t.FD, uintptr(unsafe.Pointer(unsafe.SliceData(t.P))), uintptr(len(t.P)))
			return int(n), nil
		})},
		{"syscall", each(func(t Transfer) (int, error) { return syscall.Write(int(t.FD), t.P) })},
	} {
		b.Run(way.name, func(b *testing.B) {
			many, far := connections(b, 512)
			state := make([]byte, 258)
			for i := range many {
				many[i].P = state
			}
			for b.Loop() {
				for batch := range slices.Chunk(many, MaxBatch) {
					way.write(batch)
				}
				b.StopTimer()
				for i, t := range many {
					if _, err := far[i].Read(state); err != nil || t.N != len(state) {
						b.Fatal(t.N, t.Err, err)
					}
				}
				b.StartTimer()
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*len(many)), "ns/socket")
		})
	}
}
