//go:build e2e && linux

package ship

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"

	"github.com/limpet-games/limpet/test/support/wait"
)

// image is an unpacked image of the game, which runs without a container engine.
type image struct {
	*reader
	root   string
	Config struct {
		User, WorkingDir     string
		Env, Entrypoint, Cmd []string
	}
}

func (r *reader) buildImage(tag string) *image {
	i, archive := &image{reader: r, root: r.t.TempDir()}, r.t.TempDir()
	r.sh(r.game, "limpet build --image --platform linux/"+runtime.GOARCH+" --tag "+tag+" && tar xf mygame.tar -C "+archive)
	decode := func(name string, into any) {
		text, err := os.ReadFile(filepath.Join(archive, name))
		must(r.t, err)
		must(r.t, json.Unmarshal(text, into))
	}
	var manifest [1]struct {
		Config string
		Layers []string
	}
	decode("manifest.json", &manifest)
	decode(manifest[0].Config, i)
	for _, layer := range manifest[0].Layers {
		r.sh(archive, "tar xf "+layer+" --no-same-owner -C "+i.root)
	}
	return i
}

// enterImage takes the root, the volume or "", the user and the working directory, and then the variables and the command.
const enterImage = `root=$1 volume=$2 user=$3 dir=$4; shift 4
mkdir -p "$root/proc" "$root/dev"
mount -t proc proc "$root/proc"
mount --rbind /dev "$root/dev"
mount -t tmpfs -o size=64m shm "$root/dev/shm"
[[ -z $volume ]] || mount --bind "$volume" "$root/var/lib/limpet"
variables=(); while [[ $1 == *=* ]]; do variables+=("$1"); shift; done
exec env -i "${variables[@]}" "$(command -v unshare)" --map-user="${user%:*}" --map-group="${user#*:}" --root="$root" --wd="$dir" "$@"`

// container returns a command that runs as process 1 in the image, as its user. It shares the test's network.
func (i *image) container(volume string, env []string, args ...string) *exec.Cmd {
	cmd, c := i.command("/", enterImage), i.Config
	cmd.Args = slices.Concat(cmd.Args, []string{"enter", i.root, volume, c.User, c.WorkingDir}, c.Env, env, c.Entrypoint, args)
	cmd.SysProcAttr.Cloneflags = syscall.CLONE_NEWPID | syscall.CLONE_NEWNS
	return cmd
}

// start runs the image's default command, and waits until that has logged a text.
func (i *image) start(volume string, env []string, text string) *exec.Cmd {
	cmd, before := i.container(volume, env, i.Config.Cmd...), len(i.logged())
	cmd.Stdout, cmd.Stderr = i.log, i.log
	must(i.t, cmd.Start())
	i.t.Cleanup(func() { _ = cmd.Wait() }) // the test's context has killed it
	wait.Until(i.t, "the log has "+text, func() bool { return strings.Contains(i.logged()[before:], text) })
	return cmd
}

// output returns what a command prints in a container, whatever its exit status is.
func (i *image) output(volume string, env []string, args ...string) string {
	out, _ := i.container(volume, env, args...).CombinedOutput()
	return string(out)
}
