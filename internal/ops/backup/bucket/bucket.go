// Package bucket describes the object storage that remote backups need, and implements it on a directory.
package bucket

import (
	"context"
	"errors"
	"fmt"
	"io"
)

// MaxObject is the maximum size of an object in bytes.
const MaxObject = 4 << 20

// ErrRejected means that the service has definitely refused a request, as for wrong credentials or an unknown bucket.
var ErrRejected = errors.New("the service rejects the request")

// Bucket stores small objects, which are named FOLDER/NAME. It needs no conditional writes, but a listing must include the
// objects that were put before it began. Its methods are safe for concurrent use.
type Bucket interface {
	// Put stores an object durably, and either whole or not at all. After an error it may still appear, so the
	// caller must not change data.
	Put(ctx context.Context, name string, data []byte) error
	// Get returns an object. If there is none, the error wraps [io/fs.ErrNotExist].
	Get(ctx context.Context, name string) ([]byte, error)
	// List returns the sizes of a folder's objects by their full names, omitting the names that sort before after.
	List(ctx context.Context, folder, after string) (map[string]int64, error)
	// Delete removes an object, if it exists.
	Delete(ctx context.Context, name string) error
	// String describes the bucket, without credentials.
	fmt.Stringer
}

// ReadObject reads the contents of an object. It cuts off one that is larger than any that Put accepts.
func ReadObject(r io.Reader) ([]byte, error) { return io.ReadAll(io.LimitReader(r, MaxObject+1)) }
