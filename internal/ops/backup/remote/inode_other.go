//go:build !linux

package remote

func inodeOf(string) (uint64, error) { return 0, nil }
