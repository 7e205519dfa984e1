package bundle

import (
	"os/exec"
	"path/filepath"
	"strings"
)

// lockFiles lists the package managers. Of several lock files in one directory, the first counts.
var lockFiles = []struct{ name, manager string }{
	{PlugAndPlay, "yarn"}, {"package-lock.json", "npm"}, {"pnpm-lock.yaml", "pnpm"}, {"yarn.lock", "yarn"},
	{"bun.lock", "bun"}, {"bun.lockb", "bun"},
}

// PlugAndPlay is the file that Yarn 2 and later install in place of node_modules.
const PlugAndPlay = ".pnp.cjs"

// manager returns the program that installs the project's packages and runs its scripts.
func (p Project) manager() string {
	declared := declaredManager(p.Dir)
	if onPath(declared) || usesPlugAndPlay(p.Dir) {
		return declared
	}
	if declared == "npm" || findPackage(p.Dir, ".") != "" { // any of them can use node_modules
		for _, l := range lockFiles[1:] {
			if onPath(l.manager) {
				return l.manager
			}
		}
	}
	return declared
}

// declaredManager goes by the nearest packageManager field or lock file. Those of a workspace are above dir.
func declaredManager(dir string) string {
	for _, dir := range ancestors(dir) {
		m, _ := readManifest(dir) // the package manager reports an error
		named, _, _ := strings.Cut(m.PackageManager, "@")
		for _, l := range lockFiles {
			if named == l.manager || (named == "" && isFile(filepath.Join(dir, l.name))) {
				return l.manager
			}
		}
	}
	return "npm"
}

func usesPlugAndPlay(dir string) bool {
	for _, above := range ancestors(dir) {
		if isFile(filepath.Join(above, PlugAndPlay)) {
			return declaredManager(dir) == "yarn"
		}
	}
	return false
}

// isInstalled reports whether a package seems to be installed, or with the name "." any.
func (p Project) isInstalled(name string) bool {
	return findPackage(p.Dir, name) != "" || usesPlugAndPlay(p.Dir)
}

// ancestors returns dir and the directories above it, the nearest first.
func ancestors(dir string) (all []string) {
	for dir = absolute(dir, "."); dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		all = append(all, dir)
	}
	return append(all, dir)
}

func onPath(program string) bool {
	_, err := exec.LookPath(program)
	return err == nil
}
