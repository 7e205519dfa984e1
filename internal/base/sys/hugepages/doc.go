// Package hugepages moves a process's code and heap to huge pages. A host that runs thousands of rooms in turn, or wakes for
// each move, otherwise spends 5 to 8% of its time on translating addresses, especially in a virtual machine.
//
// It acts only on Linux 6.1 or later, and only if transparent huge pages are set to "madvise". With "always" the kernel does the
// same for the heap, and "never" is the operator's choice.
package hugepages
