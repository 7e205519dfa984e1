// Package isolate runs a room kind in a child process of its host. The child is a complete host, so placement, migration and
// failover work unchanged. A child with only the game's code would cost two copies and a context switch per message.
//
// The host's [Supervisor] restarts the child after a crash, and kills it if it becomes unresponsive or exceeds its
// memory limit. It then determines which rooms were at fault (exit.go) from two sources: a table in shared memory, in
// which each room records the call in flight (slots.go), and the Go runtime's crash report (crash_report.go).
//
// Until it has recorded the input at fault, the parent holds the child's listening sockets, which keeps other nodes from
// proving the crash.
package isolate
