// Package membucket is a bucket in memory, with faults.
package membucket

import (
	"bytes"
	"context"
	"io/fs"
	"strings"
	"sync"
)

// Bucket implements bucket.Bucket. The zero value is an empty one.
type Bucket struct {
	mu      sync.Mutex
	objects map[string][]byte
	fault   Fault
}

// A Fault wraps each call, whose method is "put", "get", "list" or "delete". It may delay the call, and fail before or
// after it.
type Fault func(ctx context.Context, method, name string, call func() error) error

// SetFault sets the fault of later calls, or removes it.
func (b *Bucket) SetFault(f Fault) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.fault = f
}

func (b *Bucket) do(ctx context.Context, method, name string, f func() error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	call := func() error {
		b.mu.Lock()
		defer b.mu.Unlock()
		if b.objects == nil {
			b.objects = map[string][]byte{}
		}
		return f()
	}
	b.mu.Lock()
	fault := b.fault
	b.mu.Unlock()
	if fault == nil {
		return call()
	}
	return fault(ctx, method, name, call)
}

// String describes the bucket.
func (b *Bucket) String() string { return "the bucket" }

// Put stores an object. It panics if that exists, because backups never replace one.
func (b *Bucket) Put(ctx context.Context, name string, data []byte) error {
	data = bytes.Clone(data)
	return b.do(ctx, "put", name, func() error {
		if _, exists := b.objects[name]; exists {
			panic(name + " is replaced")
		}
		b.objects[name] = data
		return nil
	})
}

// Get returns an object.
func (b *Bucket) Get(ctx context.Context, name string) (data []byte, err error) {
	err = b.do(ctx, "get", name, func() error {
		stored, exists := b.objects[name]
		if !exists {
			return fs.ErrNotExist
		}
		data = bytes.Clone(stored)
		return nil
	})
	return data, err
}

// List returns the sizes of a folder's objects.
func (b *Bucket) List(ctx context.Context, folder, after string) (map[string]int64, error) {
	sizes := map[string]int64{}
	return sizes, b.do(ctx, "list", folder, func() error {
		for name, data := range b.objects {
			if strings.HasPrefix(name, folder+"/") && name >= after {
				sizes[name] = int64(len(data))
			}
		}
		return nil
	})
}

// Delete removes an object.
func (b *Bucket) Delete(ctx context.Context, name string) error {
	return b.do(ctx, "delete", name, func() error {
		delete(b.objects, name)
		return nil
	})
}
