//go:build !linux

package supervisor

func reserve(string) bool { return true }
