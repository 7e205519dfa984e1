//go:build amd64 || arm64

package prefetch

// lines prefetches the cache lines from the one that contains from, up to the address to.
func lines(from, to uintptr)
