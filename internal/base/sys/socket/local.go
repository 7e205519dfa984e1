package socket

// Process identifies a process to the other end of a local connection.
type Process struct {
	Scope    string // equal for processes that can connect; PID is unique within it
	PID, UID uint32
}
