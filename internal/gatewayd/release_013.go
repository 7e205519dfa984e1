package gatewayd

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"time"

	"github.com/limpet-games/limpet/internal/node/daemon"
)

// A gateway of 0.13.0 passes its players' sockets to its next process, with a file that describes them, and does not start
// without such a file from its predecessor. This file closes those sockets, so that their clients resume, and writes a
// file without any.
//
// The file begins with a record: a u32 length, and then fields. Numbers are varints, and bytes follow their length. A
// list is its length plus one, or 0, followed by a record for each element. A reader takes missing fields for zero.
//
//	start | halt, in Unix ns | restarts | closed connections | own key | last handle | list of rooms | list of sockets

// socketsFile refers to that file.
type socketsFile struct {
	FD int `json:"file"`
}

// writeSocketsFile adds the file to h. If the exec fails, the caller must close its descriptor.
func (h *handover) writeSocketsFile() error {
	var fields []byte
	for _, n := range []int64{h.Since.UnixNano(), h.Since.UnixNano(), int64(h.Restarts), int64(h.Connections), int64(len(h.OwnKey))} {
		fields = binary.AppendUvarint(fields, uint64(n))
	}
	fields = append(fields, h.OwnKey...)
	fd, err := memoryFile(append(binary.BigEndian.AppendUint32(nil, uint32(len(fields))), fields...))
	h.Sockets = &socketsFile{fd}
	return err
}

// readSocketsFile sets the fields of h from the predecessor's file, and closes that file and the sockets that it lists.
func (h *handover) readSocketsFile() error {
	if h.Sockets == nil {
		return nil
	}
	f := os.NewFile(uintptr(h.Sockets.FD), "players")
	defer f.Close()
	data, err := io.ReadAll(io.NewSectionReader(f, 0, math.MaxInt64))
	if err != nil {
		return fmt.Errorf("read the list of sockets: %w", err)
	}
	file := recordReader{rest: data}
	r := recordReader{rest: file.record()}
	r.number() // start
	h.Since, h.Restarts, h.Connections = time.Unix(0, int64(r.number())), int(r.number()), int(r.number())
	h.OwnKey = r.take(r.number())
	r.number() // last handle
	r.list()   // rooms
	sockets := r.list()
	if file.short || r.short {
		return errors.New("the list of sockets is truncated")
	}
	for _, socket := range sockets {
		fd, _ := binary.Uvarint(socket)
		daemon.CloseKept(int(fd))
	}
	h.Connections += len(sockets)
	return nil
}

// recordReader reads the fields of a record.
type recordReader struct {
	rest  []byte
	short bool // a field has reached beyond the end
}

func (r *recordReader) number() uint64 {
	n, size := binary.Uvarint(r.rest)
	r.rest = r.rest[max(0, size):]
	return n
}

func (r *recordReader) take(n uint64) (b []byte) {
	if n > uint64(len(r.rest)) {
		r.rest, r.short = nil, true
		return nil
	}
	b, r.rest = append(b, r.rest[:n]...), r.rest[n:]
	return b
}

func (r *recordReader) record() []byte {
	length := r.take(4)
	if r.short {
		return nil
	}
	return r.take(uint64(binary.BigEndian.Uint32(length)))
}

func (r *recordReader) list() (records [][]byte) {
	for n := r.number(); n > 1 && !r.short; n-- {
		records = append(records, r.record())
	}
	return records
}
