package socket

import (
	"errors"
	"fmt"
	"net"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// localMemory is the memory that both sides of a local connection share. Each reads the queue with its number.
type localMemory [2]queue

// localLayout must change with localMemory or localFiles. It is part of Process.Scope, so builds that disagree stay
// apart.
const localLayout = "1"

const localMemorySize = int64(unsafe.Sizeof(localMemory{}))

// localFiles holds the descriptors that both sides share: a localMemory, and an eventfd for each end of its queues.
type localFiles []int

const numLocalFiles = 5

func (f localFiles) memory() int          { return f[0] }
func (f localFiles) reader(queue int) int { return f[1+queue] }
func (f localFiles) writer(queue int) int { return f[3+queue] }

// sendLocalFiles creates the files, and sends them to the other side.
func sendLocalFiles(c *net.UnixConn) (localFiles, error) {
	fd, err := unix.MemfdCreate("limpet-link", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("create shared memory: %w", err)
	}
	files := localFiles{fd}
	for err = unix.Ftruncate(fd, localMemorySize); err == nil && len(files) < numLocalFiles; {
		if fd, err = unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK); err == nil {
			files = append(files, fd)
		}
	}
	if err == nil {
		_, _, err = c.WriteMsgUnix([]byte{0}, unix.UnixRights(files...), nil)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("share memory: %w", err), closeAll(files...))
	}
	return files, nil
}

// receiveLocalFiles returns the files that the other side has sent.
func receiveLocalFiles(c *net.UnixConn, deadline time.Time) (files localFiles, err error) {
	if err := c.SetReadDeadline(deadline); err != nil {
		return nil, err
	}
	control := make([]byte, unix.CmsgSpace(4*numLocalFiles))
	_, n, _, _, err := c.ReadMsgUnix(make([]byte, 1), control)
	if err != nil {
		return nil, fmt.Errorf("receive shared memory: %w", err)
	}
	messages, err := unix.ParseSocketControlMessage(control[:n])
	if len(messages) > 0 {
		files, err = unix.ParseUnixRights(&messages[0])
	}
	if err == nil && len(files) != numLocalFiles { // the kernel drops those beyond the limit of open files
		err = fmt.Errorf("got %d descriptors, want %d", len(files), numLocalFiles)
	}
	if err = errors.Join(err, c.SetReadDeadline(time.Time{})); err != nil {
		return nil, errors.Join(fmt.Errorf("receive shared memory: %w", err), closeAll(files...))
	}
	return files, nil
}

func (f localFiles) mapMemory() ([]byte, error) {
	memory, err := unix.Mmap(f.memory(), 0, int(localMemorySize), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		return nil, fmt.Errorf("map shared memory: %w", err)
	}
	return memory, nil
}

func closeAll(descriptors ...int) (err error) {
	for _, fd := range descriptors {
		err = errors.Join(err, unix.Close(fd))
	}
	return err
}
