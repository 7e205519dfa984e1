package socket

import (
	"syscall"

	"golang.org/x/sys/windows"
)

// Windows never returns the errors that package syscall names after Unix's, but simulated networks do.
var (
	refused = []error{syscall.ECONNREFUSED, windows.WSAECONNREFUSED, windows.ERROR_CONNECTION_REFUSED}
	reset   = []error{syscall.ECONNRESET, syscall.EPIPE, windows.WSAECONNRESET, windows.WSAECONNABORTED, windows.ERROR_NETNAME_DELETED}
	inUse   = []error{syscall.EADDRINUSE, windows.WSAEADDRINUSE, windows.WSAEACCES} // Hyper-V reserves ranges of ports
)
