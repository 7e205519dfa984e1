//go:build linux

package cluster

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"github.com/limpet-games/limpet/internal/node/supervisor"
)

// S3 is an S3 server, which checks signatures, and has no conditional writes.
type S3 struct {
	*Process
	Addr  string
	Files string // the directory with the objects of its bucket
}

// S3KeyID and S3Secret are the credentials of the bucket.
const S3KeyID, S3Secret = "limpet", "a/secret+key"

// LaunchS3 starts rclone as an S3 server with one bucket, on loopback. prefix comes before its command.
func LaunchS3(ctx context.Context, dir string, prefix ...string) (*S3, error) {
	var ports supervisor.Ports
	addr, err := ports.Free()
	if err != nil {
		return nil, err
	}
	return LaunchS3At(ctx, dir, addr, prefix...)
}

// LaunchS3At is like LaunchS3, for an address in a network namespace.
func LaunchS3At(ctx context.Context, dir, addr string, prefix ...string) (*S3, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return nil, err
	}
	program, err := exec.LookPath(filepath.Join(cache, "limpet-tests", "bin", "rclone")) // the system's may be too old
	if err != nil {
		program, err = exec.LookPath("rclone")
	}
	if err != nil {
		return nil, fmt.Errorf("%w: run .ci/setup.sh s3", err)
	}
	s := &S3{Addr: addr, Files: filepath.Join(dir, "s3", "games")}
	if err := os.MkdirAll(s.Files, 0o700); err != nil {
		return nil, err
	}
	s.Process, err = Launch(Command{Name: "s3", Dir: dir, Argv: slices.Concat(prefix, []string{
		program, "serve", "s3", "--config", os.DevNull, "--addr", s.Addr, "--auth-key", S3KeyID + "," + S3Secret,
		"--dir-cache-time", "1s", "--etag-hash", "", filepath.Dir(s.Files),
	})})
	if err != nil {
		return nil, err
	}
	return s, s.AwaitPort(ctx, s.Addr)
}

// URL returns a value of --backup-to for a path in the bucket.
func (s *S3) URL(path string) string {
	return fmt.Sprintf("s3://%s:%s@games/%s?endpoint=http://%s", S3KeyID, S3Secret, path, s.Addr)
}
