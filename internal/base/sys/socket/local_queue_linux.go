package socket

import (
	"errors"
	"sync/atomic"
)

// localBuffer is the capacity of a local connection in each direction. It must be a power of two.
const localBuffer = 256 << 10

// queue is a ring buffer in memory that two processes share. One of them writes, and the other reads.
type queue struct {
	writer, reader cursor
	data           [localBuffer]byte
}

// cursor is the state of one end of a queue.
type cursor struct {
	moved atomic.Uint32 // bytes so far; it wraps around
	waits atomic.Bool   // the other end must send a signal after its next move
	_     [120]byte     // keeps the ends in different cache lines
}

var errQueue = errors.New("shared memory of a local connection is corrupt")

// put appends as much of p as fits.
func (q *queue) put(p []byte) (int, error) {
	at := q.writer.moved.Load()
	used := at - q.reader.moved.Load()
	if used > localBuffer {
		return 0, errQueue
	}
	p = p[:min(len(p), localBuffer-int(used))]
	copy(q.data[:], p[copy(q.data[at%localBuffer:], p):])
	q.writer.moved.Store(at + uint32(len(p)))
	return len(p), nil
}

// take removes as much as fits into p.
func (q *queue) take(p []byte) (int, error) {
	at := q.reader.moved.Load()
	used := q.writer.moved.Load() - at
	if used > localBuffer {
		return 0, errQueue
	}
	p = p[:min(len(p), int(used))]
	copy(p[copy(p, q.data[at%localBuffer:]):], q.data[:])
	q.reader.moved.Store(at + uint32(len(p)))
	return len(p), nil
}
