package serve

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// This file tells whether this process runs in a container, and which directories outlive that, or a reboot.

// imageHome is the value of XDG_STATE_HOME in a game's image.
const imageHome = "/var/lib/limpet"

// platformVariables are set by Fly.io, Railway, Render, Coolify and Heroku.
var platformVariables = []string{"FLY_MACHINE_ID", "RAILWAY_REPLICA_ID", "RENDER_INSTANCE_ID", "COOLIFY_CONTAINER_NAME", "DYNO"}

// inContainer reports whether this process runs in a container that a deploy replaces. An engine's marks, such as /.dockerenv, do not
// show that: containers for development have them too, and Fly.io's machines do not.
func inContainer() bool {
	onPlatform := slices.ContainsFunc(platformVariables, func(name string) bool { return os.Getenv(name) != "" })
	return onPlatform || os.Getpid() == 1 || os.Getenv("XDG_STATE_HOME") == imageHome
}

// whyTemporary describes the storage of an existing directory if a reboot discards it or, inside a container, the next deploy. Otherwise
// it returns "".
func whyTemporary(dir string, inside bool) (string, error) {
	dir, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return "", err
	}
	table, err := os.ReadFile("/proc/self/mountinfo")
	if err != nil {
		return "", err
	}
	m := mountOf(dir, string(table))
	if !inside && !m.isInMemory() {
		return "", nil
	}
	return m.temporary(), nil
}

// mount is a line of the table that proc_pid_mountinfo(5) describes.
type mount struct {
	root  string // the directory of the file system that is mounted
	point string
	kind  string
}

var unescape = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)

// mountOf returns the mount that holds a directory.
func mountOf(dir, table string) mount {
	found := mount{point: "/"}
	for line := range strings.Lines(table) {
		before, after, _ := strings.Cut(line, " - ")
		fields := strings.Split(before, " ")
		if len(fields) < 5 {
			continue
		}
		m := mount{root: fields[3], point: unescape.Replace(fields[4])}
		m.kind, _, _ = strings.Cut(after, " ")
		if strings.HasPrefix(dir+"/", strings.TrimSuffix(m.point, "/")+"/") && len(m.point) >= len(found.point) {
			found = m
		}
	}
	return found
}

// unnamedVolume matches the volume that Docker or Podman creates for each container if the image declares one.
var unnamedVolume = regexp.MustCompile(`/[0-9a-f]{64}/_data$`)

func (m mount) isInMemory() bool {
	return m.kind == "tmpfs" || m.kind == "ramfs" || m.kind == "devtmpfs"
}

func (m mount) temporary() string {
	switch {
	case m.isInMemory():
		return "a file system in memory"
	case m.point == "/":
		return "the container's temporary file system"
	case unnamedVolume.MatchString(m.root):
		return "a volume without a name"
	case strings.Contains(m.root, "/kubernetes.io~empty-dir/"):
		return "an emptyDir volume"
	}
	return ""
}
