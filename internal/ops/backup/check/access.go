package check

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"

	"github.com/limpet-games/limpet/internal/ops/backup/bucket"
)

// probeFolder is that of the blobs, which a policy must allow in any case. Backups ignore a name that is not an ID.
const probeFolder = "data"

// Access tries each kind of request that backups need, with an object of its own.
func Access(ctx context.Context, b bucket.Bucket) (err error) {
	const prefix = probeFolder + "/probe"
	name, data := prefix+"-"+rand.Text(), []byte("You can delete this test of the bucket.\n")
	if err := b.Put(ctx, name, data); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, b.Delete(ctx, name)) }()
	listed, listErr := b.List(ctx, probeFolder, prefix)
	read, getErr := b.Get(ctx, name)
	if err := errors.Join(listErr, getErr); err != nil {
		return err
	}
	if listed[name] != int64(len(data)) || !bytes.Equal(read, data) {
		return fmt.Errorf("%s does not return an object that it has just accepted", b)
	}
	return nil
}
