package build

import (
	"bytes"
	"encoding/json"
	"strings"
	"time"
)

// progressEvery is the least time between two reports of progress.
const progressEvery = 5 * time.Second

// progress counts the packages that "go build -v" names as it compiles them, and keeps its other output.
type progress struct {
	logf     func(format string, args ...any)
	packages map[string]bool
	count    int
	told     time.Time
	rest     string // an incomplete line
	errors   strings.Builder
}

// newProgress returns the progress of a build of the packages that "go list -json" has printed.
func newProgress(list []byte, logf func(string, ...any)) *progress {
	p := &progress{logf: logf, packages: map[string]bool{}, told: time.Now()}
	for d := json.NewDecoder(bytes.NewReader(list)); ; {
		var pkg goPackage
		if d.Decode(&pkg) != nil {
			return p
		}
		p.packages[pkg.ImportPath] = true
	}
}

// Write implements io.Writer.
func (p *progress) Write(text []byte) (int, error) {
	lines := strings.Split(p.rest+string(text), "\n")
	p.rest = lines[len(lines)-1]
	for _, line := range lines[:len(lines)-1] {
		switch {
		case strings.HasSuffix(line, "/"+generated) && !strings.HasPrefix(line, "#"):
		case !p.packages[line]:
			p.errors.WriteString(line + "\n")
		default:
			if p.count++; time.Since(p.told) >= progressEvery {
				p.told = time.Now()
				p.logf("compiling package %d of at most %d", p.count, len(p.packages))
			}
		}
	}
	return len(text), nil
}

// String returns the output that is not progress.
func (p *progress) String() string { return p.errors.String() + p.rest }
