package process

import (
	"cmp"
	"context"
	"io"
	"os"
	"os/exec"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/windows"
)

// Exe returns the file name of a program on this system.
func Exe(name string) string { return name + ".exe" }

// IsProgram reports whether path is a file that the system may be able to execute. Windows has no execute permission,
// and go build gives a library's archive any name that it is asked for, so the file's signature decides.
func IsProgram(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }()
	var signature [2]byte
	_, err = io.ReadFull(f, signature[:])
	return err == nil && string(signature[:]) == "MZ"
}

// Shell returns a command that runs a line in the system's shell.
func Shell(ctx context.Context, line string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, cmp.Or(os.Getenv("ComSpec"), "cmd.exe"))
	// cmd.exe does not understand the quoting that os/exec applies. With /s, it removes just the outer quotes.
	cmd.SysProcAttr = &syscall.SysProcAttr{CmdLine: `cmd.exe /d /s /c "` + line + `"`}
	return cmd
}

// Windows cannot send a signal to a process. Console events come close, but need a shared console, which a program
// started by an editor may lack. So a process that can shut down gracefully waits for an event named after its PID.

func stopEvent(pid int) *uint16 {
	name, _ := windows.UTF16PtrFromString(`Local\limpet-stop-` + strconv.Itoa(pid)) // fails only for a NUL
	return name
}

// Stop asks a process to shut down. It ends one that has not called NotifyStop.
func Stop(p *os.Process) error {
	event, err := windows.OpenEvent(windows.EVENT_MODIFY_STATE, false, stopEvent(p.Pid))
	if err != nil {
		return p.Kill()
	}
	defer closeHandle(event)
	return os.NewSyscallError("SetEvent", windows.SetEvent(event))
}

func relayStops(c chan<- os.Signal) (cancel func()) {
	event, _ := windows.CreateEvent(nil, 0, 0, stopEvent(os.Getpid())) // the handle is valid even if the event exists
	if event == 0 {
		return func() {}
	}
	ctx, stop := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer closeHandle(event)
		for await(ctx, event) {
			select {
			case c <- syscall.SIGTERM:
			default:
			}
		}
	}()
	return func() { stop(); <-done }
}

// await waits until an object is signaled. It returns false if ctx is done first, or on failure.
func await(ctx context.Context, object windows.Handle) bool {
	for ctx.Err() == nil {
		const pollMS = 100 // for ctx only: a signal ends the wait immediately
		if result, _ := windows.WaitForSingleObject(object, pollMS); result != uint32(windows.WAIT_TIMEOUT) {
			return result == windows.WAIT_OBJECT_0
		}
	}
	return false
}

func closeHandle(h windows.Handle) { _ = windows.CloseHandle(h) } // fails only for an invalid handle

// CPUTime returns the CPU time that this process has used, or 0 if unknown.
func CPUTime() time.Duration {
	var created, exited, kernel, user windows.Filetime
	if windows.GetProcessTimes(windows.CurrentProcess(), &created, &exited, &kernel, &user) != nil {
		return 0
	}
	ticks := func(t windows.Filetime) int64 { return int64(t.HighDateTime)<<32 | int64(t.LowDateTime) }
	return time.Duration(ticks(kernel)+ticks(user)) * 100 * time.Nanosecond
}

// WaitForParent blocks until the parent of this process exits or ctx is done.
func WaitForParent(ctx context.Context) {
	if parent, err := windows.OpenProcess(windows.SYNCHRONIZE, false, uint32(os.Getppid())); err == nil {
		defer closeHandle(parent)
		if await(ctx, parent) {
			return
		}
	}
	<-ctx.Done()
}

// EnableANSI makes a terminal interpret ANSI escape sequences, and reports whether it does.
func EnableANSI(terminal *os.File) bool {
	var mode uint32
	h := windows.Handle(terminal.Fd())
	return windows.GetConsoleMode(h, &mode) == nil &&
		windows.SetConsoleMode(h, mode|windows.ENABLE_PROCESSED_OUTPUT|windows.ENABLE_VIRTUAL_TERMINAL_PROCESSING) == nil
}
