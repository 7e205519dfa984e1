//go:build linux

package cluster

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// LaunchRedis starts a Redis at an IP address and the default port, with its log in dir, and waits until it listens.
func LaunchRedis(ctx context.Context, dir, ip string, prefix ...string) (*Process, error) {
	files, err := redisDir(dir)
	if err != nil {
		return nil, err
	}
	p, err := Launch(Command{Name: "redis", Dir: dir, Argv: slices.Concat(prefix, redisArgv(files, ip))})
	if err != nil {
		return nil, err
	}
	if err := p.AwaitPort(ctx, redisAddr(ip)); err != nil {
		p.Signal(syscall.SIGKILL)
		return nil, err
	}
	return p, nil
}

// SyncEverySecond gives each Redis appendfsync everysec in place of always, and has hosts accept that. It is for benchmarks, whose
// figures should not be those of the disk. Set it before anything is launched.
var SyncEverySecond bool

// StoreURL returns the URL with which Limpet uses a Redis of this package.
func StoreURL(url string) string {
	switch {
	case !SyncEverySecond:
		return url
	case strings.Contains(url, "?"):
		return url + "&assume_durable=true"
	}
	return url + "?assume_durable=true"
}

// redisDir makes the directory for the files of a Redis that logs to dir. That is dir itself, unless the variable REDIS_FILES names a
// place for them, as test/suite does in memory. A Redis that syncs each write stands still while other tests fill its disk's queue.
func redisDir(dir string) (string, error) {
	files := filepath.Join(os.Getenv("REDIS_FILES"), dir)
	return files, os.MkdirAll(files, 0o700)
}

func redisArgv(dir string, ips ...string) []string {
	sync := "always"
	if SyncEverySecond {
		sync = "everysec"
	}
	return slices.Concat([]string{"redis-server", "--bind"}, ips, []string{
		"--port", fmt.Sprint(portRedis), "--protected-mode", "no", "--dir", dir,
		"--appendonly", "yes", "--appendfsync", sync, "--maxmemory-policy", "noeviction", "--save", "",
	})
}

func redisAddr(ip string) string { return fmt.Sprintf("%s:%d", ip, portRedis) }

func redisURL(ip string) string { return "redis://" + redisAddr(ip) + "/0" }
