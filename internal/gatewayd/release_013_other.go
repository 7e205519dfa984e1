//go:build !linux

package gatewayd

import "errors"

func memoryFile([]byte) (int, error) { return 0, errors.ErrUnsupported }
