// Package hugepages moves the Go heap to huge pages. A host that runs thousands of rooms in turn otherwise spends a
// noticeable part of its time on translating their addresses, especially in a virtual machine.
//
// It acts only on Linux 6.1 or later, and only if transparent huge pages are set to "madvise". With "always" the kernel does the
// same, and "never" is the operator's choice.
package hugepages
