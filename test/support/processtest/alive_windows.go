package processtest

import "golang.org/x/sys/windows"

// Alive reports whether a process is running.
func Alive(pid int) bool {
	p, err := windows.OpenProcess(windows.SYNCHRONIZE, false, uint32(pid))
	if err != nil {
		return false
	}
	defer func() { _ = windows.CloseHandle(p) }()
	result, _ := windows.WaitForSingleObject(p, 0)
	return result == uint32(windows.WAIT_TIMEOUT)
}
