package version

import (
	"crypto/sha256"
	"debug/elf"
	"encoding/hex"
	"fmt"
	"io"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
)

// Program returns the version of this program's main module, which is the game's if a game is built with Limpet: a tag,
// or the VCS revision. Builds of uncommitted or unknown sources get a hash of the executable as a suffix, as in
// "4f0c12ab34de+dirty.1a2b3c4d" or "devel.1a2b3c4d". The result does not change if the file is replaced.
func Program() string {
	program.once.Do(func() { program.version = readProgram() })
	return program.version
}

// program is not a sync.OnceValue, whose initializer would link debug/elf into every client.
var program struct {
	once    sync.Once
	stamped string
	commit  string
	version string

	hashOnce   sync.Once
	executable string
}

// Stamp replaces the version in Go's build information, unless v is empty. It must be called before [Program].
func Stamp(v string) { program.stamped = v }

// StampCommit sets what [Commit] returns. It must be called before that.
func StampCommit(text string) { program.commit = text }

// Commit returns the quoted subject and the time of the Git commit from which limpet build has made this program, for
// people to read. It is empty for other programs, and for a build with a tag of the operator's choice.
func Commit() string { return program.commit }

func readProgram() string {
	v := "devel"
	if program.stamped != "" {
		v = program.stamped
	} else if info, ok := debug.ReadBuildInfo(); ok {
		v = versionOf(info)
	}
	return Of(executable(), v)
}

// Of returns the version that an executable reports if its sources have version v.
func Of(file, v string) string {
	if v == "devel" || strings.HasSuffix(v, "+dirty") {
		v += digest(file)
	}
	return v
}

// executable returns the path of this program. Only Linux has one that stays valid when the file is replaced.
func executable() string {
	if runtime.GOOS == "linux" {
		return "/proc/self/exe"
	}
	path, _ := os.Executable() // digest tolerates ""
	return path
}

// About returns the line that --version prints: the release of Limpet and the program's version.
func About() string {
	return fmt.Sprintf("limpet %s %s %s/%s build %s", Limpet, runtime.Version(), runtime.GOOS, runtime.GOARCH,
		Program())
}

// Build returns the program's version, shortened for gossip.
func Build() string { return gossiped(Program()) }

// Executable returns the platform of this program, a dot and a hash of its executable, or "" if that is unreadable.
func Executable() string {
	program.hashOnce.Do(func() { program.executable = executableIn(executable()) })
	return program.executable
}

// MainPackage returns the import path of this program's main package, or "" if it has none.
func MainPackage() string {
	if info, ok := debug.ReadBuildInfo(); ok && info.Path != "command-line-arguments" {
		return info.Path
	}
	return ""
}

func executableIn(file string) string {
	if hash := digest(file); hash != "" {
		return runtime.GOOS + "-" + runtime.GOARCH + hash
	}
	return ""
}

// gossiped shortens a version to at most 48 bytes. It drops the middle, because the end distinguishes builds.
func gossiped(version string) string {
	if len(version) <= 48 {
		return version
	}
	return version[:39] + version[len(version)-9:]
}

// digest returns a dot and a short hash of an executable, or "" if it cannot be read. It hashes Go's build ID if there
// is one, which is faster than reading the whole file.
func digest(file string) string {
	f, err := os.Open(file)
	if err != nil {
		return ""
	}
	defer f.Close()
	what := io.Reader(f)
	if program, err := elf.NewFile(f); err == nil {
		if id := program.Section(".note.go.buildid"); id != nil {
			what = id.Open()
		}
	}
	h := sha256.New()
	if _, err := io.Copy(h, what); err != nil {
		return ""
	}
	return "." + hex.EncodeToString(h.Sum(nil)[:4])
}

func versionOf(info *debug.BuildInfo) string {
	if v := info.Main.Version; v != "" && v != "(devel)" {
		return v
	}
	return revision(info.Settings)
}

func revision(settings []debug.BuildSetting) string {
	rev, dirty := "devel", ""
	for _, s := range settings {
		switch {
		case s.Key == "vcs.revision" && len(s.Value) >= 12:
			rev = s.Value[:12]
		case s.Key == "vcs.modified" && s.Value == "true":
			dirty = "+dirty"
		}
	}
	return rev + dirty
}
