//go:build faults

package fault

import (
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"time"
)

// FileEnv is the environment variable that names a file with the point at which to crash. The file may change at any
// time.
const FileEnv = "FAULT_FILE"

var armed atomic.Pointer[string]

func init() {
	for name := range Points {
		if strings.ContainsAny(name, " \n") {
			panic("fault: bad name " + name)
		}
	}
	path := os.Getenv(FileEnv)
	if path == "" {
		return
	}
	look(path)
	go func() { // runs until the process exits
		for ; ; time.Sleep(5 * time.Millisecond) {
			look(path)
		}
	}()
}

func look(path string) {
	b, err := os.ReadFile(path)
	if err != nil {
		b = nil
	}
	name := strings.TrimSpace(string(b))
	armed.Store(&name)
}

// Point kills the process with SIGKILL if the file names this point.
func Point(name string) {
	if _, ok := Points[name]; !ok {
		panic("fault: no such point: " + name)
	}
	if at := armed.Load(); at == nil || *at != name {
		return
	}
	fmt.Fprintf(os.Stderr, "fault: crashing at %s\n", name)
	if self, err := os.FindProcess(os.Getpid()); err == nil {
		_ = self.Kill()
	}
	select {}
}
