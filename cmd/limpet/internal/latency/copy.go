package latency

import (
	"bytes"
	"context"
	"io"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
)

// One direction of a connection holds at most maxChunks reads of chunkSize bytes. Then the sender has to wait.
const (
	chunkSize = 4 << 10
	maxChunks = 1024
)

// chunk is the result of one read.
type chunk struct {
	data []byte
	due  time.Time
}

// copy copies src to dst with the delay of one direction. As in TCP, late data holds back what follows it. It returns one
// delay after src has ended or failed. Once ctx is done, it no longer waits.
//
// If dst fails, the rest of src is discarded. Its sender learns of that from the other direction, after the data that is
// still on its way there, such as the reason for a close.
func (r Range) copy(ctx context.Context, dst io.Writer, src io.Reader) {
	chunks := make(chan *chunk, maxChunks)
	go func() {
		defer close(chunks)
		for buffer := make([]byte, chunkSize); ; {
			n, err := src.Read(buffer)
			chunks <- &chunk{bytes.Clone(buffer[:n]), time.Now().Add(r.oneWay())}
			if err != nil {
				return
			}
		}
	}()
	for c := range chunks {
		if !retry.Sleep(ctx, time.Until(c.due)) || len(c.data) == 0 {
			continue
		}
		if _, err := dst.Write(c.data); err != nil {
			dst = io.Discard
		}
	}
}
