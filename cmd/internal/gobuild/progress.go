package gobuild

import (
	"fmt"
	"strings"
	"time"
)

// progressEvery is the least time between two reports of progress.
const progressEvery = 5 * time.Second

// Progress takes the output of "go build -v". It reports the modules that are downloaded and the packages that are compiled, and
// keeps all else.
type Progress struct {
	Packages int // in the program, or 0 if that is unknown

	report func(string)
	count  int
	told   time.Time
	rest   string // an incomplete line
	errors strings.Builder
}

// NewProgress returns a Progress that calls report every few seconds, with what the go command has begun.
func NewProgress(report func(string)) *Progress {
	return &Progress{report: report, told: time.Now()}
}

// Write implements io.Writer.
func (p *Progress) Write(text []byte) (int, error) {
	lines := strings.Split(p.rest+string(text), "\n")
	p.rest = lines[len(lines)-1]
	for _, line := range lines[:len(lines)-1] {
		switch {
		case strings.HasPrefix(line, "go: downloading "):
			p.tell(strings.TrimPrefix(line, "go: "))
		case line == "" || strings.ContainsAny(line, " \t:"):
			p.errors.WriteString(line + "\n")
		default:
			p.count++
			p.tell(p.compiling(line))
		}
	}
	return len(text), nil
}

func (p *Progress) compiling(pkg string) string {
	if p.Packages > 0 {
		return fmt.Sprintf("compiling package %d of at most %d", p.count, p.Packages)
	}
	return fmt.Sprintf("compiling package %d, %s; only the first build takes minutes", p.count, pkg)
}

func (p *Progress) tell(step string) {
	if time.Since(p.told) >= progressEvery {
		p.told = time.Now()
		p.report(step)
	}
}

// String returns the output that is not progress.
func (p *Progress) String() string { return p.errors.String() + p.rest }
