// Package socket reads and writes non-blocking sockets with raw system calls, which bypass the Go scheduler. The
// runtime assumes that any system call may block: it wakes its monitor thread, which checks every 20 µs whether the
// call has returned. For thousands of calls that return within microseconds, that overhead often exceeds the calls' own
// cost. The package also connects processes on one machine, and classifies socket errors, whose numbers differ between
// systems.
package socket
