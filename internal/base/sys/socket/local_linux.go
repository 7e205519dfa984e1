package socket

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// A local connection joins two processes that already know each other's identity. Each end asks the kernel which
// process has the other, so it does not matter who else learns or takes the listener's name. Both must belong to
// one user, because either could stall or crash the other through the files that they share.

var scope = sync.OnceValues(func() (string, error) {
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	namespace, err2 := os.Readlink("/proc/self/ns/pid")
	return fmt.Sprintf("%s %s %d %s", bytes.TrimSpace(boot), namespace, os.Geteuid(), localLayout), errors.Join(err, err2)
})

// Self returns this process's identity. It fails where local connections are not available.
func Self() (Process, error) {
	s, err := scope()
	return Process{Scope: s, PID: uint32(os.Getpid()), UID: uint32(os.Geteuid())}, err
}

// LocalListener accepts one local connection.
type LocalListener struct {
	name string
	ln   *net.UnixListener
}

// localAddr is in the abstract namespace, which needs no directory and leaves no file behind.
func localAddr(name string) *net.UnixAddr { return &net.UnixAddr{Net: "unix", Name: "@limpet-" + name} }

// ListenLocal returns a listener with a random name.
func ListenLocal() (*LocalListener, error) {
	name := rand.Text()
	ln, err := net.ListenUnix("unix", localAddr(name))
	if err != nil {
		return nil, err
	}
	return &LocalListener{name, ln}, nil
}

// Name returns the argument for DialLocal.
func (l *LocalListener) Name() string { return l.name }

// Close closes the listener, and the connections that it has not accepted.
func (l *LocalListener) Close() { _ = l.ln.Close() }

// Accept returns the direct connection that a process has dialed. It closes those of other processes.
func (l *LocalListener) Accept(from Process, deadline time.Time) (net.Conn, error) {
	if err := l.ln.SetDeadline(deadline); err != nil {
		return nil, err
	}
	for {
		c, err := l.ln.AcceptUnix()
		if err != nil {
			return nil, err
		}
		if checkPeer(c, from) != nil {
			_ = c.Close()
			continue
		}
		files, err := receiveLocalFiles(c, deadline)
		if err != nil {
			return nil, errors.Join(err, c.Close())
		}
		return newLocal(c, files, 0)
	}
}

// DialLocal returns a direct connection to a process's listener, without blocking. It fails if another process has the
// name.
func DialLocal(name string, to Process) (net.Conn, error) {
	c, err := net.DialUnix("unix", nil, localAddr(name))
	if err != nil {
		return nil, err
	}
	if err := checkPeer(c, to); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	files, err := sendLocalFiles(c)
	if err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return newLocal(c, files, 1)
}

// checkPeer verifies that a process has connected c or listened for it.
func checkPeer(c *net.UnixConn, want Process) error {
	if ours, err := scope(); err != nil || ours != want.Scope {
		return errors.New("peer has another machine, PID namespace or user")
	}
	raw, err := c.SyscallConn()
	if err != nil {
		return err
	}
	var got *unix.Ucred
	closed := raw.Control(func(fd uintptr) { got, err = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED) })
	if err := errors.Join(closed, err); err != nil {
		return fmt.Errorf("identify peer: %w", err)
	}
	// The kernel reports PID 0 for a process outside this namespace.
	if got.Pid <= 0 || uint32(got.Pid) != want.PID || got.Uid != want.UID {
		return fmt.Errorf("socket belongs to process %d of user %d, want process %d of user %d", got.Pid, got.Uid, want.PID, want.UID)
	}
	return nil
}
