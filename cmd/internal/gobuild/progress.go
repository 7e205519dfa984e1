package gobuild

import (
	"strings"
	"time"
)

// ProgressFormat formats a report of a Progress.
const ProgressFormat = "compiling package %d, %s; only the first build takes minutes"

// progressEvery is the least time between two reports of progress.
const progressEvery = 5 * time.Second

// Progress takes the output of "go build -v". It counts the packages that are compiled, and keeps all else.
type Progress struct {
	report func(count int, pkg string)
	count  int
	told   time.Time
	rest   string // an incomplete line
	errors strings.Builder
}

// NewProgress returns a Progress that calls report every few seconds, with the package that the compiler has begun.
func NewProgress(report func(count int, pkg string)) *Progress {
	return &Progress{report: report, told: time.Now()}
}

// Write implements io.Writer.
func (p *Progress) Write(text []byte) (int, error) {
	lines := strings.Split(p.rest+string(text), "\n")
	p.rest = lines[len(lines)-1]
	for _, line := range lines[:len(lines)-1] {
		if line == "" || strings.ContainsAny(line, " \t:") {
			p.errors.WriteString(line + "\n")
		} else if p.count++; time.Since(p.told) >= progressEvery {
			p.told = time.Now()
			p.report(p.count, line)
		}
	}
	return len(text), nil
}

// String returns the output that is not progress.
func (p *Progress) String() string { return p.errors.String() + p.rest }
