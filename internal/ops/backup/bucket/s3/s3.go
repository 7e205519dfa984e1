// Package s3 implements [bucket.Bucket] on services that are compatible with Amazon S3.
package s3

import (
	"bytes"
	"context"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"path"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/limpet-games/limpet/internal/ops/backup/bucket"
)

const (
	callTimeout     = 5 * time.Minute // with all attempts
	responseTimeout = 30 * time.Second
	attempts        = 4
)

var styles = map[string]minio.BucketLookupType{"": minio.BucketLookupAuto, "path": minio.BucketLookupPath, "host": minio.BucketLookupDNS}

type client struct {
	cfg       Config
	transport http.RoundTripper
	signer    atomic.Pointer[signer]
	listsV1   atomic.Bool // the service cannot continue a listing of version 2
}

// signer makes the requests for one region.
type signer struct {
	*minio.Core
	region string // "" if the library asks the service
}

// New returns a bucket. It does not connect yet.
func New(cfg Config) (bucket.Bucket, error) {
	transport, err := minio.DefaultTransport(cfg.isSecure())
	if err != nil {
		return nil, err
	}
	transport.ResponseHeaderTimeout = responseTimeout
	c := &client{cfg: cfg, transport: transport}
	first, err := c.newSigner(cfg.region)
	if err != nil {
		return nil, err
	}
	c.signer.Store(first)
	return c, nil
}

func (c *client) newSigner(region string) (*signer, error) {
	core, err := minio.NewCore(c.cfg.endpoint.Host, &minio.Options{
		Creds: credentials.NewStaticV4(c.cfg.keyID, c.cfg.secret, c.cfg.token), Secure: c.cfg.isSecure(), Transport: c.transport,
		Region: region, BucketLookup: styles[c.cfg.style], MaxRetries: attempts,
	})
	return &signer{core, region}, err
}

// inRegion makes a call, and repeats it once if the service objects to the region. The configured one is only a first
// guess, because AWS_REGION may be meant for something else.
func (c *client) inRegion(call func(*signer) error) error {
	current := c.signer.Load()
	err := call(current)
	response := minio.ToErrorResponse(err)
	if !isWrongRegion(response) || response.Region == current.region {
		return err
	}
	other, invalid := c.newSigner(response.Region)
	if invalid != nil {
		return errors.Join(err, invalid)
	}
	if err = call(other); err == nil || isMissing(err) {
		c.signer.Store(other)
	}
	return err
}

func isWrongRegion(r minio.ErrorResponse) bool {
	switch r.Code {
	case minio.AuthorizationHeaderMalformed, minio.InvalidRegion, "InvalidRegionName", "IllegalLocationConstraintException":
		return true
	}
	return r.StatusCode == http.StatusMovedPermanently || r.StatusCode == http.StatusTemporaryRedirect
}

func (c *client) String() string { return Scheme + path.Join(c.cfg.bucket, c.cfg.path) }

func (c *client) key(name string) string { return path.Join(c.cfg.path, name) }

func (c *client) Put(ctx context.Context, name string, data []byte) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	// Every service accepts these two checksums in headers. DisableContentSha256 only turns off signatures in chunks, which some reject.
	md5Sum, shaSum := md5.Sum(data), sha256.Sum256(data)
	return c.wrap("write to", c.inRegion(func(s *signer) error {
		_, err := s.PutObject(ctx, c.cfg.bucket, c.key(name), bytes.NewReader(data), int64(len(data)),
			base64.StdEncoding.EncodeToString(md5Sum[:]), hex.EncodeToString(shaSum[:]), minio.PutObjectOptions{DisableContentSha256: true})
		return err
	}))
}

func (c *client) Get(ctx context.Context, name string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	for attempt := 1; ; attempt++ {
		var body io.ReadCloser
		err := c.inRegion(func(s *signer) (err error) {
			body, _, _, err = s.GetObject(ctx, c.cfg.bucket, c.key(name), minio.GetObjectOptions{})
			return err
		})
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
	var sizes map[string]int64
	err := c.inRegion(func(s *signer) (err error) {
		sizes, err = c.list(ctx, s, folder, after)
		if minio.ToErrorResponse(err).Code == minio.NotImplemented { // also the library's code for a page without a token
			c.listsV1.Store(true)
			sizes, err = c.list(ctx, s, folder, after)
		}
		return err
	})
	return sizes, c.wrap("list", err)
}

func (c *client) list(ctx context.Context, s *signer, folder, after string) (map[string]int64, error) {
	options := minio.ListObjectsOptions{Prefix: c.key(folder) + "/", UseV1: c.listsV1.Load()}
	if after != "" {
		options.StartAfter = c.key(after)
	}
	sizes := map[string]int64{}
	for object := range s.ListObjectsIter(ctx, c.cfg.bucket, options) {
		if object.Err != nil {
			return nil, object.Err
		}
		if object.Key < options.StartAfter { // some services ignore a name that no object has
			continue
		}
		if dir, name := path.Split(object.Key); dir == options.Prefix && name != "" {
			sizes[folder+"/"+name] = object.Size
		}
	}
	return sizes, ctx.Err() // the iterator may end without an error
}

func (c *client) Delete(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	err := c.inRegion(func(s *signer) error {
		return s.RemoveObject(ctx, c.cfg.bucket, c.key(name), minio.RemoveObjectOptions{})
	})
	if !isMissing(err) {
		return c.wrap("delete from", err)
	}
	return nil
}

func isMissing(err error) bool { return minio.ToErrorResponse(err).Code == minio.NoSuchKey }

func (c *client) wrap(action string, err error) error {
	if err == nil {
		return nil
	}
	if isRejection(minio.ToErrorResponse(err)) {
		err = fmt.Errorf("%w: %w", bucket.ErrRejected, err)
	}
	return fmt.Errorf("%s %s: %w", action, c, err)
}

// isRejection reports whether repeating a request would not help.
func isRejection(r minio.ErrorResponse) bool {
	passes := r.StatusCode == http.StatusRequestTimeout || r.StatusCode == http.StatusTooManyRequests || r.Code == "RequestTimeout"
	return !passes && (r.StatusCode/100 == 4 || r.StatusCode == http.StatusMovedPermanently)
}
