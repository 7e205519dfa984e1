// Package pressure monitors a process's use of memory, file descriptors and CPU, and determines how much load it must
// shed before memory or file descriptors run out.
package pressure
