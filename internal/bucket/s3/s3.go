// Package s3 implements [bucket.Bucket] on services that are compatible with Amazon S3.
package s3

import (
	"bytes"
	"context"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"io/fs"
	"path"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/limpet-games/limpet/internal/bucket"
)

const (
	callTimeout     = 5 * time.Minute // with all attempts
	responseTimeout = 30 * time.Second
	attempts        = 4
)

var styles = map[string]minio.BucketLookupType{"": minio.BucketLookupAuto, "path": minio.BucketLookupPath, "host": minio.BucketLookupDNS}

type client struct {
	cfg  Config
	core *minio.Core
}

// New returns a bucket. It does not connect yet.
func New(c Config) (bucket.Bucket, error) {
	secure := c.endpoint.Scheme == "https"
	transport, err := minio.DefaultTransport(secure)
	if err != nil {
		return nil, err
	}
	transport.ResponseHeaderTimeout = responseTimeout
	core, err := minio.NewCore(c.endpoint.Host, &minio.Options{
		Creds: credentials.NewStaticV4(c.keyID, c.secret, c.token), Secure: secure, Transport: transport, Region: c.region,
		BucketLookup: styles[c.style], MaxRetries: attempts,
	})
	if err != nil {
		return nil, err
	}
	return &client{c, core}, nil
}

func (c *client) String() string { return Scheme + path.Join(c.cfg.bucket, c.cfg.path) }

func (c *client) key(name string) string { return path.Join(c.cfg.path, name) }

func (c *client) Put(ctx context.Context, name string, data []byte) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	// Every service accepts these two checksums in headers. DisableContentSha256 only turns off signatures in chunks, which some reject.
	md5Sum, shaSum := md5.Sum(data), sha256.Sum256(data)
	_, err := c.core.PutObject(ctx, c.cfg.bucket, c.key(name), bytes.NewReader(data), int64(len(data)),
		base64.StdEncoding.EncodeToString(md5Sum[:]), hex.EncodeToString(shaSum[:]), minio.PutObjectOptions{DisableContentSha256: true})
	return c.wrap("write to", err)
}

func (c *client) Get(ctx context.Context, name string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	for attempt := 1; ; attempt++ {
		body, _, _, err := c.core.GetObject(ctx, c.cfg.bucket, c.key(name), minio.GetObjectOptions{})
		if isMissing(err) {
			err = fs.ErrNotExist
		}
		if err != nil {
			return nil, c.wrap("read from", err)
		}
		data, err := bucket.ReadObject(body) // the library does not retry once a response has begun
		_ = body.Close()
		if err == nil || attempt == attempts {
			return data, c.wrap("read from", err)
		}
	}
}

func (c *client) List(ctx context.Context, folder, after string) (map[string]int64, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	options := minio.ListObjectsOptions{Prefix: c.key(folder) + "/"}
	if after != "" {
		options.StartAfter = c.key(after)
	}
	sizes := map[string]int64{}
	for object := range c.core.ListObjectsIter(ctx, c.cfg.bucket, options) {
		if object.Err != nil {
			return nil, c.wrap("list", object.Err)
		}
		if object.Key < options.StartAfter { // some services ignore a name that no object has
			continue
		}
		if dir, name := path.Split(object.Key); dir == options.Prefix && name != "" {
			sizes[folder+"/"+name] = object.Size
		}
	}
	return sizes, c.wrap("list", ctx.Err()) // the iterator may end without an error
}

func (c *client) Delete(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	if err := c.core.RemoveObject(ctx, c.cfg.bucket, c.key(name), minio.RemoveObjectOptions{}); !isMissing(err) {
		return c.wrap("delete from", err)
	}
	return nil
}

func isMissing(err error) bool { return minio.ToErrorResponse(err).Code == minio.NoSuchKey }

func (c *client) wrap(action string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s %s: %w", action, c, err)
}
