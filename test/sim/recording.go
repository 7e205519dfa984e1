package sim

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/cespare/xxhash/v2"

	"github.com/limpet-games/limpet/test/replay"
)

const (
	// debugVariable adds debug logs to the history, and keeps that of runs that pass. With the value "traffic", the
	// history's file also has a line for each write to the network.
	debugVariable = "LIMPET_SIM_DEBUG"
	// commitVariable passes the commit on to the processes of a long run, during which the checkout may change.
	commitVariable = "LIMPET_SIM_COMMIT"
)

const withoutReplay = "This binary was built without replay, so a seed fixes only the plan, and not the order of goroutines."

// commit returns the commit of the checkout, with "-dirty" if files have changed since.
var commit = sync.OnceValue(func() string {
	if inherited := os.Getenv(commitVariable); inherited != "" {
		return inherited
	}
	out, err := exec.Command("git", "describe", "--always", "--dirty", "--abbrev=12", "--exclude=*").Output()
	if err != nil {
		return fmt.Sprintf("unknown (git: %v)", err)
	}
	return strings.TrimSpace(string(out))
})

// A recording is what remains of a run: its history in a file, and the hash of its trace. The trace consists of the
// time, ends and content of every write to the network.
type recording struct {
	file      *os.File // written without a buffer, so that a crash loses nothing
	notice    string   // how to repeat the run, and where its history is
	history   *history
	completed bool // the bubble has ended without a panic, a leak or a failed test

	// Guarded by the network's lock.
	trace   *xxhash.Digest
	header  []byte
	traffic bool
}

func startRecording(t *testing.T, tr trial) *recording {
	name := regexp.MustCompile(`\W+`).ReplaceAllString(t.Name(), "-")
	file, err := os.CreateTemp(os.Getenv("LIMPET_SIM_LOG"), name+".*.log")
	if err != nil {
		t.Fatal(err)
	}
	order := fmt.Sprintf("The order of goroutines is %q.", replay.OrderOf(tr.schedule))
	if !replay.Enabled {
		order = withoutReplay
	}
	r := &recording{file: file, trace: xxhash.New(), traffic: os.Getenv(debugVariable) == "traffic"}
	r.notice = fmt.Sprintf("To run it again, at commit %s with %s on %s/%s:\n\t%s\n%s\nHistory: %s\n",
		commit(), runtime.Version(), runtime.GOOS, runtime.GOARCH, tr.command, order, file.Name())
	_, err = file.WriteString(r.notice)
	if err := errors.Join(err, setCrashNotice(t.Name()+" has crashed. "+r.notice)); err != nil {
		t.Fatal(err)
	}
	return r
}

// attach starts to record a simulation in which nothing has happened yet.
func (r *recording) attach(s *simulation) {
	r.history, s.copyLine, s.net.Tap = s.history, r.writeLine, r.addWrite
}

func (r *recording) writeLine(l line) {
	if _, err := r.file.WriteString(l.String()); err != nil {
		panic(err)
	}
}

func (r *recording) addWrite(from, to string, data []byte) {
	now := r.history.now()
	r.header = append(append(r.header[:0], from...), to...)
	r.header = binary.AppendVarint(r.header, int64(now))
	r.header = binary.AppendVarint(r.header, int64(len(data)))
	_, _ = r.trace.Write(r.header) // never fails
	_, _ = r.trace.Write(data)
	if r.traffic {
		r.writeLine(line{at: now, text: fmt.Sprintf("%s > %s: %d bytes, trace %s", from, to, len(data), r.hash())})
	}
}

func (r *recording) hash() string { return fmt.Sprintf("%016x", r.trace.Sum64()) }

// complete notes that the bubble has ended normally, and returns the trace's hash.
func (r *recording) complete() string {
	r.completed = true
	return r.hash()
}

// close reports the run if it has failed, and otherwise removes its history.
func (r *recording) close(t *testing.T) {
	t.Helper()
	if r.history != nil && r.history.failed() {
		t.Error(r.history.report())
	}
	err := errors.Join(r.file.Close(), setCrashNotice(""))
	switch {
	case t.Failed() || !r.completed:
		t.Error(r.notice)
	case os.Getenv(debugVariable) != "":
		fmt.Println("History:", r.file.Name())
	default:
		err = errors.Join(err, os.Remove(r.file.Name()))
	}
	if err != nil {
		t.Error(err)
	}
}
