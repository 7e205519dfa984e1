//go:build e2e && linux

// Package ship follows the tutorial from deploy.md on, in namespaces that stand for a developer's computer and a new server.
package ship

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/limpet-games/limpet/test/harness/netns"
)

const (
	checkout = "../../.."
	// stage counts how often this program has run itself: in a network namespace, and then with its own mounts too.
	stage = "E2E_SHIP_STAGE"
)

// downloadModules fills the module cache. The go mod tidy of a new module also wants the modules of the dependencies' tests, in
// other versions than this module does.
const downloadModules = `go mod download && top=$(cd ` + checkout + ` && pwd) && cd "$(mktemp -d)" && trap 'rm -r "$PWD"' EXIT &&
	go mod init example.com/mygame &&
	go mod edit -require github.com/limpet-games/limpet@v0.0.0 -replace "github.com/limpet-games/limpet=$top" -tool github.com/limpet-games/limpet/cmd/limpet &&
	go mod tidy`

func TestMain(m *testing.M) {
	status, err := enter(m)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		status = 1
	}
	os.Exit(status)
}

func enter(m *testing.M) (status int, err error) {
	switch os.Getenv(stage) {
	case "":
		// There is no network later, when limpet new and limpet build ask for modules.
		if out, err := exec.Command("sh", "-c", downloadModules).CombinedOutput(); err != nil {
			return 1, fmt.Errorf("download the modules: %w: %s", err, out)
		}
		if err := os.Setenv(stage, "1"); err != nil {
			return 1, err
		}
		status, _, err = netns.Enter()
		return status, err
	case "1":
		if _, _, err := netns.Enter(); err != nil {
			return 1, err
		}
		disk, err := os.MkdirTemp("", "limpet-ship-")
		if err != nil {
			return 1, err
		}
		defer func() { _ = os.RemoveAll(disk) }() // the mounts in it are the child's alone
		cmd := exec.Command("/proc/self/exe", os.Args[1:]...)
		cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), stage+"=2", diskVariable+"="+disk), os.Stdout, os.Stderr
		cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL}
		return 0, cmd.Run()
	}
	err = errors.Join(
		shadow("/etc", "hosts", "passwd", "group", "systemd", "sysusers.d"), shadow("/run", "systemd"), shadow("/var/lib"), shadow("/usr/local/bin"),
		syscall.Mount("tmpfs", "/dev/shm", "tmpfs", 0, "mode=1777")) // install would find the rooms of other tests' hosts
	if err != nil {
		return 1, err
	}
	err = errors.Join(os.MkdirAll("/run/systemd/system", 0o755), os.WriteFile("/etc/hosts", []byte("127.0.0.1 localhost "+domain+"\n"), 0o644),
		os.WriteFile("/etc/passwd", []byte("root:x:0:0::"+os.Getenv("HOME")+":/bin/sh\nlimpet-mygame:x:0:0::/:/bin/false\n"), 0o644))
	if err != nil {
		return 1, err
	}
	return m.Run(), nil
}

// diskVariable names the directory that holds those of shadow. serve refuses a file system in memory.
const diskVariable = "SHIP_TEST_DISK"

// shadow covers a directory with a temporary one that has the same entries, except for the hidden ones and the game's.
// New entries then stay out of the real directory.
func shadow(dir string, hidden ...string) error {
	covered, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer func() { _ = covered.Close() }()
	entries, err := covered.ReadDir(0)
	if err != nil {
		return err
	}
	cover := filepath.Join(os.Getenv(diskVariable), dir)
	if err := os.MkdirAll(cover, 0o755); err != nil {
		return err
	}
	if err := syscall.Mount(cover, dir, "", syscall.MS_BIND, ""); err != nil {
		return fmt.Errorf("cover %s: %w", dir, err)
	}
	for _, e := range entries {
		from, to := fmt.Sprintf("/proc/self/fd/%d/%s", covered.Fd(), e.Name()), filepath.Join(dir, e.Name())
		if slices.Contains(hidden, e.Name()) || strings.Contains(e.Name(), "mygame") {
			continue
		}
		if err := expose(from, to, e.Type()); err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission) {
			return fmt.Errorf("keep %s: %w", to, err)
		}
	}
	return nil
}

func expose(from, to string, kind fs.FileMode) (err error) {
	switch kind {
	case fs.ModeSymlink:
		target, err := os.Readlink(from)
		if err != nil {
			return err
		}
		return os.Symlink(target, to)
	case fs.ModeDir:
		err = os.Mkdir(to, 0o755)
	default:
		err = os.WriteFile(to, nil, 0o644)
	}
	if err != nil {
		return err
	}
	return syscall.Mount(from, to, "", syscall.MS_BIND|syscall.MS_REC, "")
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
