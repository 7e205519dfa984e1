// Package source determines the commit and the version of a release.
package source

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Release is a commit, and the number that it has.
type Release struct {
	Dir      string // the repository's top directory
	Version  string // "0.9.0", or "0.9.0-dev.20261218160439.g192965f" of a snapshot
	Snapshot bool
	Commit   string
	Time     time.Time // of the commit; all files of the release have it
}

// Of looks at the sources. What is not a snapshot must be committed and tagged, with the number that the sources say.
func Of(dir string, snapshot bool) (Release, error) {
	number, err := numberOf(dir)
	if err != nil {
		return Release{}, err
	}
	about, err := Git(dir, "log", "-1", "--format=%H %ct")
	if err != nil {
		return Release{}, err
	}
	commit, seconds, _ := strings.Cut(about, " ")
	unix, err := strconv.ParseInt(seconds, 10, 64)
	if err != nil {
		return Release{}, err
	}
	r := Release{Dir: dir, Version: number, Snapshot: snapshot, Commit: commit, Time: time.Unix(unix, 0).UTC()}
	changed, err := Git(dir, "status", "--porcelain")
	if err != nil {
		return Release{}, err
	}
	if snapshot {
		r.Version += "-dev." + r.Time.Format("20060102150405") + ".g" + commit[:7]
		if changed != "" {
			r.Version += ".dirty"
		}
		return r, nil
	}
	if changed != "" {
		return Release{}, fmt.Errorf("not committed:\n%s\nA release is made of a commit; \"make snapshot\" takes the files as they are", changed)
	}
	return r, r.tagged()
}

// tagged returns an error unless the commit is the tagged release of its version.
func (r Release) tagged() error {
	tags, err := Git(r.Dir, "tag", "--points-at", r.Commit)
	if err != nil {
		return err
	}
	if want := "v" + r.Version; !regexp.MustCompile(`(?m)^` + regexp.QuoteMeta(want) + `$`).MatchString(tags) {
		return fmt.Errorf("this commit does not have the tag %s; \"make snapshot\" needs none", want)
	}
	changes, err := os.ReadFile(filepath.Join(r.Dir, "CHANGELOG.md"))
	if err != nil {
		return err
	}
	if !regexp.MustCompile(`(?m)^## ` + regexp.QuoteMeta(r.Version) + `, \d{4}-\d\d-\d\d$`).Match(changes) {
		return fmt.Errorf("CHANGELOG.md does not say of which day %s is", r.Version)
	}
	return nil
}

// numberOf reads the number of the release from its one place.
func numberOf(dir string) (string, error) {
	text, err := os.ReadFile(filepath.Join(dir, "internal/base/sys/version/version.go"))
	if err != nil {
		return "", err
	}
	found := regexp.MustCompile(`const Limpet = "(\d+\.\d+\.\d+)"`).FindSubmatch(text)
	if found == nil {
		return "", errors.New("internal/base/sys/version: no number found")
	}
	return string(found[1]), nil
}

// Git runs git in a directory, and returns what it prints.
func Git(dir string, args ...string) (string, error) {
	cmd := exec.Command("git", args...)
	cmd.Dir = dir
	var problem bytes.Buffer
	cmd.Stderr = &problem
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w: %s", args[0], err, bytes.TrimSpace(problem.Bytes()))
	}
	return strings.TrimSpace(string(out)), nil
}
