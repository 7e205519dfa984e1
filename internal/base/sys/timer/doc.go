// Package timer provides timers for goroutines that wake frequently. Each Go timer costs the runtime two waits, because
// it rounds to milliseconds, and wakes the runtime's monitor thread. Here, one kernel timer fires all timers that are
// due together. It also aligns the periodic chores of a process, which wake it when it is idle.
package timer
