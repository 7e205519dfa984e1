package remote

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/limpet-games/limpet/internal/ops/backup/bucket"
)

// blob is a sealed stream, which is stored in parts of bucket.MaxObject bytes and a rest.
type blob struct {
	ID     string `json:"id"`
	Size   int64  `json:"size"`
	SHA256 []byte `json:"sha256"`
}

func sizeOf(blobs []blob) (size int64) {
	for _, b := range blobs {
		size += b.Size
	}
	return size
}

// partAt returns the name of the part that begins at an offset.
func (b blob) partAt(offset int64) string {
	return fmt.Sprintf("%s/%s.%d", blobFolder, b.ID, offset/bucket.MaxObject)
}

// parts yields the names and sizes of the blob's objects.
func (b blob) parts(yield func(string, int64) bool) {
	for offset := int64(0); offset < b.Size; offset += bucket.MaxObject {
		if !yield(b.partAt(offset), min(b.Size-offset, bucket.MaxObject)) {
			return
		}
	}
}

// wholeIn reports whether a listing has all parts of the blobs, in their full sizes.
func wholeIn(objects map[string]int64, blobs ...blob) bool {
	for _, b := range blobs {
		for name, size := range b.parts {
			if objects[name] != size {
				return false
			}
		}
	}
	return true
}

// writerFunc is a function as an [io.Writer].
type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

// putBlob stores what fill writes. It holds one part in memory, so a write waits for the bucket.
func putBlob(ctx context.Context, to bucket.Bucket, id ID, fill func(io.Writer) error) (blob, error) {
	b, sum := blob{ID: id.String()}, sha256.New()
	var pending []byte
	putPart := func() error {
		name, part := b.partAt(b.Size), pending
		b.Size, pending = b.Size+int64(len(part)), nil
		return to.Put(ctx, name, part)
	}
	err := fill(writerFunc(func(p []byte) (int, error) {
		for rest := p; len(rest) > 0; {
			if len(pending) == bucket.MaxObject {
				if err := putPart(); err != nil {
					return 0, err
				}
				pending = make([]byte, 0, bucket.MaxObject)
			}
			n := min(len(rest), bucket.MaxObject-len(pending))
			pending, rest = append(pending, rest[:n]...), rest[n:]
		}
		return sum.Write(p)
	}))
	if err == nil {
		err = putPart()
	}
	if err != nil {
		for name := range b.parts { // they may be what fills the bucket
			if to.Delete(ctx, name) != nil {
				break // the pruner finds them
			}
		}
		return blob{}, err
	}
	b.SHA256 = sum.Sum(nil)
	return b, nil
}

// copyTo downloads the blob as it is stored, and verifies it.
func (b blob) copyTo(ctx context.Context, from bucket.Bucket, w io.Writer) error {
	sum := sha256.New()
	for name, size := range b.parts {
		part, err := from.Get(ctx, name)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			return &DamageError{name, errMissing}
		case err != nil:
			return err
		case int64(len(part)) != size:
			return &DamageError{name, fmt.Errorf("it has %d bytes in place of %d", len(part), size)}
		}
		if _, err := io.MultiWriter(sum, w).Write(part); err != nil {
			return err
		}
	}
	if !bytes.Equal(sum.Sum(nil), b.SHA256) {
		return &DamageError{b.partAt(0), errors.New("it, or a later part, has the wrong checksum")}
	}
	return nil
}

var errMissing = errors.New("it is missing")

// DamageError means that the bucket has responded, but without a usable object.
type DamageError struct {
	Object string
	Err    error
}

// Error implements error.
func (e *DamageError) Error() string { return fmt.Sprintf("cannot use %s: %v", e.Object, e.Err) }

// Unwrap returns the cause.
func (e *DamageError) Unwrap() error { return e.Err }

func isDamage(err error) bool {
	_, ok := errors.AsType[*DamageError](err)
	return ok
}
