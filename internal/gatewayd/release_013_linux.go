package gatewayd

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// memoryFile returns the descriptor of a file with the given content, which stays open across an exec.
func memoryFile(content []byte) (fd int, err error) {
	if fd, err = unix.MemfdCreate("limpet-players", 0); err != nil {
		return 0, fmt.Errorf("create handover file: %w", err)
	}
	if _, err = unix.Write(fd, content); err != nil {
		_ = unix.Close(fd)
		return 0, fmt.Errorf("write handover file: %w", err)
	}
	return fd, nil
}
