package version

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"os"
	"runtime"
	"strings"
	"sync"
)

// Contents tell a build from others, whatever its name is. They are zero if they are unknown.
type Contents struct {
	Platform string `json:"platform"`       // OS/ARCH
	File     string `json:"file"`           // see [FileID]
	Sources  string `json:"sources"`        // the same on all platforms
	Main     string `json:"main,omitempty"` // see [MainPackage]
}

// Same reports whether two executables are one build: the same file, or the same sources compiled for two platforms.
func (c Contents) Same(other Contents) bool {
	if c.Platform == other.Platform {
		return c.File == other.File
	}
	return c.Sources == other.Sources
}

// StampSources sets the hash of the program's sources, unless that is empty. It must be called before [OwnContents].
func StampSources(hash string) { own.sources = hash }

var own struct {
	once     sync.Once
	sources  string
	contents Contents
}

// OwnContents returns the contents of this program. Without a hash from [StampSources], its version stands for its sources.
func OwnContents() Contents {
	own.once.Do(func() {
		if id, err := FileID(executable()); err == nil {
			version := strings.TrimSuffix(Program(), digest(executable()))
			own.contents = Contents{runtime.GOOS + "/" + runtime.GOARCH, id, cmp.Or(own.sources, version), MainPackage()}
		}
	})
	return own.contents
}

// FileID returns the ID of an executable: a hash of Go's build ID, the size, and the end of the file, to which data may
// have been appended. Reading all of it would delay a start. Other releases compute the same ID.
func FileID(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer func() { _ = f.Close() }()
	info, err := f.Stat()
	if err != nil {
		return "", err
	}
	const tail = 4096
	h := sha256.New()
	if _, err := io.Copy(h, io.NewSectionReader(f, max(0, info.Size()-tail), tail)); err != nil {
		return "", err
	}
	sum := sha256.Sum256(fmt.Appendln(h.Sum(nil), Of(path, "devel"), info.Size()))
	return hex.EncodeToString(sum[:8]), nil
}
