package isolate

import (
	"errors"
	"os"
	"os/exec"
)

// A child inherits its listeners and its slot table as file descriptors, which Windows does not have.
var errWindows = errors.New("not supported on Windows: without it, the kind runs in the host's process")

// Supported returns an error if this system cannot run isolated kinds.
func Supported() error { return errWindows }

// CanLimitMemory returns an error if Config.Memory cannot be enforced on this system.
func CanLimitMemory() error { return errWindows }

func mapFile(*os.File, int) ([]byte, error) { return nil, errWindows }
func unmap([]byte) error                    { return errWindows }
func limitData(int64) error                 { return errWindows }
func bind(*exec.Cmd)                        {}

const self = ""
