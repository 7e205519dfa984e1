//go:build !linux

package socket

import "errors"

// Raw reports whether Read and Write work on this system. Where they do not, use the methods of net.Conn.
const Raw = false

// Write fails with errors.ErrUnsupported.
func Write(uintptr, []byte) (int, error) { return 0, errors.ErrUnsupported }

// Read fails with errors.ErrUnsupported.
func Read(uintptr, []byte) (int, error) { return 0, errors.ErrUnsupported }

// IsSilent reports false.
func IsSilent(uintptr) bool { return false }
